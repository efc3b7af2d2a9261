using Coordination.Protocol;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Client;

/// <summary>
/// Decides whether a client uses the host's embedded server, and adapts its production settings to that server. A test must not reach
/// production, and a deployed instance must not replace the shared servers with its own.
/// </summary>
internal sealed class EmbeddedServerRules(IServiceProvider services, object? key)
{
    private const string ServerInterface = "Microsoft.AspNetCore.Hosting.Server.IServer";
    private const string Remedy =
        "An embedded server gives each instance its own locks, leaders and data. In a deployment, remove that call. In a test, call "
        + "UseEmbeddedCoordinationServer, use the Development environment, or set a name with 'Test' in code and not in a variable or argument.";

    private readonly IEmbeddedEndpoint? _server = CoordinationBuilder.EndpointOf(services, key) as IEmbeddedEndpoint;

    /// <summary>Whether the embedded server may take the place of an address.</summary>
    public bool MayReplaceAddress => _server is { IsPerHost: false } || BuildTool.Current is not null || IsDevelopmentOrTest;

    private IHostEnvironment? Host => services.GetService<IHostEnvironment>();

    private bool IsDevelopmentOrTest => Host is { } host && (host.IsDevelopment() || NamesTest(host.EnvironmentName));

    // A deployment can have a name such as "Test" too. Only a name from code, or a test host, shows that the process is a test.
    private string? OriginOfUnprovenTest =>
        _server is { IsPerHost: true } && BuildTool.Current is null && Host is { } host && NamesTest(host.EnvironmentName)
        && !services.GetServices<CoordinationBuilder>().Any(static client => client.IsUnderTestHost || HasTestServer(client.Services))
            ? SettingSources.OriginOfEnvironment(host.EnvironmentName)
            : null;

    // A host can embed a server for one client, which then has no address, and use a real ensemble with another.
    private bool IsForThisClient => _server is not null && !services.GetServices<CoordinationBuilder>().Any(other =>
        other.OptionsName != CoordinationBuilder.NameOf(key)
        && ReferenceEquals(CoordinationBuilder.EndpointOf(services, other.ServiceKey), _server)
        && !HasAddress(OptionsAsWritten(other.OptionsName)));

    public void Apply(CoordinationOptions options)
    {
        // The application itself may be running with the server's port and data. The host validates these options before it starts the server.
        if (BuildTool.Current is not null)
            _server?.Isolate();
        if (options.ConnectionString.Length > 0 && !(IsForThisClient && MayReplaceAddress))
            return;

        options.WasRedirected = HasAddress(options);
        if (options.WasRedirected)
            CoordinationBuilder.LoggerOf(services).ConnectionStringIgnored();
        options.ConnectionString = "";
        if (_server is { Authenticates: false })
            RemoveSecurity(options, _server.IsTemporary);
    }

    /// <summary>Whether a client's final options have lost their production security settings to the embedded server.</summary>
    public bool RemovesSecurity(CoordinationOptions options) => options.ConnectionString.Length == 0 && _server is { Authenticates: false };

    /// <summary>Returns the callbacks to use with a client's final options.</summary>
    public CoordinationHooks Apply(CoordinationHooks hooks, CoordinationOptions options) =>
        RemovesSecurity(options)
            ? hooks with { ConfigureTls = null, ChooseAccess = path => Usable(hooks.ChooseAccess?.Invoke(path)) }
            : hooks;

    /// <summary>Returns an error if a client has an address that the embedded server must not or cannot replace, or null.</summary>
    public string? FindConflict(CoordinationOptions options)
    {
        // The address is removed in this case too, because the process may be a test, which must not reach the configured servers.
        if (options is { WasRedirected: true, ConnectionString.Length: 0 } && OriginOfUnprovenTest is { } origin)
        {
            return "The client has a connection string, and the application also calls AddEmbeddedCoordinationServer in the environment "
                + $"'{Host?.EnvironmentName}', which comes from {origin}. {Remedy}";
        }

        return options.ConnectionString.Length > 0 && IsForThisClient
            ? $"The client has the connection string '{options.ConnectionString}', and the application also calls AddEmbeddedCoordinationServer "
                + (Host is { } host ? $"in the environment '{host.EnvironmentName}'. " : "without a host environment. ")
                + (MayReplaceAddress
                    ? "The embedded server cannot replace a connection string that is set in PostConfigure. Set it in Configure instead."
                    : Remedy)
            : null;
    }

    /// <summary>Reads the registration, because creating a web server can need the options that are being validated.</summary>
    private static bool HasTestServer(IServiceCollection registrations) =>
        registrations.LastOrDefault(static one => one is { IsKeyedService: false, ServiceType.FullName: ServerInterface }) is { } server
        && (server.ImplementationType ?? server.ImplementationInstance?.GetType() ?? server.ImplementationFactory?.Method.ReturnType)
            is { FullName: "Microsoft.AspNetCore.TestHost.TestServer" };

    /// <summary>Ignores case only at the start of a word, so that "e2e-test" matches and "latest" does not.</summary>
    private static bool NamesTest(string environment) => Enumerable.Range(0, environment.Length).Any(at => environment.AsSpan(at).StartsWith(
        "Test", at > 0 && char.IsLetter(environment[at - 1]) ? StringComparison.Ordinal : StringComparison.OrdinalIgnoreCase));

    private static IReadOnlyList<Acl>? Usable(IReadOnlyList<Acl>? acl) =>
        acl?.Any(static entry => entry.Scheme is "x509" or "sasl") == true ? Acl.Open : acl;

    private static bool HasAddress(CoordinationOptions options) => options.ConnectionString.Length > 0 || options.WasRedirected;

    private static void RemoveSecurity(CoordinationOptions options, bool isTemporary)
    {
        bool mayHaveHadIdentity = options.WasRedirected || options.Tls.Enabled || options.Sasl.Mechanism != SaslMechanism.None;
        options.Tls = new();
        options.Sasl = new();
        options.FollowEnsemble = false;

        // Digest credentials work on every server. Their secret is often absent from a test's configuration.
        foreach (CoordinationCredential unusable in options.Credentials.Where(static c => c is not { Scheme: "digest", Data.Length: > 0 }).ToArray())
            options.Credentials.Remove(unusable);
        if (options.Credentials.Count > 0)
            return;

        // An application that keeps its data on this server can authenticate later, and relies on its ACLs.
        if (!isTemporary && !mayHaveHadIdentity)
            return;

        // Open znodes let the test's own client inspect them. An explicit Acl.Creator still needs an identity.
        options.DefaultAccess = DefaultAccess.Everyone;
        if (mayHaveHadIdentity)
            options.Credentials.Add(CoordinationCredential.Digest("embedded", "embedded"));
    }

    private CoordinationOptions OptionsAsWritten(string name) =>
        new OptionsFactory<CoordinationOptions>(services.GetServices<IConfigureOptions<CoordinationOptions>>(), []).Create(name);
}
