using Coordination.Protocol;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Coordination.Client;

/// <summary>Adapts a client's production settings to the host's embedded server, so that a test neither fails nor reaches production.</summary>
internal sealed class EmbeddedServerRules(IServiceProvider services, CoordinationBuilder client)
{
    private readonly IEmbeddedEndpoint? _server = CoordinationBuilder.EndpointOf(services, client.ServiceKey) as IEmbeddedEndpoint;

    private ILogger Logger => CoordinationBuilder.LoggerOf(services);

    public void Apply(CoordinationOptions options)
    {
        // The application itself may be running with the server's port and data. The host validates these options before it starts the server.
        if (BuildTool.Current is not null)
            _server?.Isolate();
        if (options.ConnectionString.Length > 0 && !Replaces(options.ConnectionString, options.Folder))
            return;

        options.WasRedirected = HasAddress(options);
        if (options.WasRedirected)
            LogRedirection();
        options.ConnectionString = "";
        if (_server is { Authenticates: false })
            RemoveSecurity(options, _server.IsTemporary);
    }

    /// <summary>Returns the callbacks to use with a client's final options.</summary>
    public CoordinationHooks Apply(CoordinationHooks hooks, CoordinationOptions options) =>
        options.ConnectionString.Length == 0 && _server is { Authenticates: false }
            ? hooks with { ConfigureTls = null, ChooseAccess = path => Usable(hooks.ChooseAccess?.Invoke(path)) }
            : hooks;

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

    private void LogRedirection()
    {
        Logger.ConnectionStringIgnored();
        if (_server is not { IsPerHost: true } || services.GetService<IHostEnvironment>() is not { } host)
            return;
        if (host.IsProduction() || host.IsStaging())
            Logger.EnsembleReplaced(host.EnvironmentName);
    }

    private bool Replaces(string connectionString, SettingsDirectory? folder)
    {
        if (_server is null || IsServerForAnotherClient())
            return false;

        // Compare values, because the application can read the setting itself and pass it to any overload.
        bool isConfigured = connectionString == folder?.Address
            || services.GetService<IConfiguration>()?.AsEnumerable().Any(setting => setting.Value == connectionString) == true;

        // A deployed application can keep its embedded server as a fallback for development. Using it would give each instance its own locks.
        bool mayBeDeployed = _server.IsPerHost && services.GetService<IHostEnvironment>()?.IsDevelopment() != true;
        if (isConfigured && !mayBeDeployed)
            return true;

        Logger.EmbeddedServerUnused();
        return false;
    }

    // A host can embed a server for one client, which then has no address, and use a real ensemble with another.
    private bool IsServerForAnotherClient() =>
        services.GetServices<CoordinationBuilder>().Any(other => other != client && !HasAddress(OptionsAsWritten(other.OptionsName)));

    private CoordinationOptions OptionsAsWritten(string name) =>
        new OptionsFactory<CoordinationOptions>(services.GetServices<IConfigureOptions<CoordinationOptions>>(), []).Create(name);
}
