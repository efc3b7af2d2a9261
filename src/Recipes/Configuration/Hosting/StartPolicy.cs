using System.Security.Cryptography;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>What a missing root means for the start of a source that is not optional.</summary>
internal enum RootRule
{
    Required,

    /// <summary>It may be missing only while all of the application's roots are, as at a first deployment.</summary>
    RequiredBesideOthers,

    NotRequired,
}

/// <summary>How a source starts: whether it connects, how long it waits, whether its root must exist and whether it saves.</summary>
internal sealed record StartPolicy : SourceAccess
{
    private static readonly TimeSpan BriefTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(30);

    public StartPolicy()
    {
        MayWrite = Tool is null;
        AcceptsLocalSettings = Tool is { RequiresConfiguration: false };
        Offline = Tool is { UsesConfiguration: false } ? new InvalidOperationException(OneLine($"{Tool.Name} does not connect.")) : null;
    }

    public BuildTool? Tool { get; } = BuildTool.Current;

    /// <summary>Why a build tool does not ask a server, or null.</summary>
    public Exception? Offline { get; private init; }

    /// <summary>Whether a build tool continues with the local settings where the application would fail to start.</summary>
    public bool AcceptsLocalSettings { get; private init; }

    /// <summary>Whether the instance runs on real servers outside Development and tests, so that it must not use local values by accident.</summary>
    public bool IsDeployed { get; private init; }

    public RootRule Root { get; private init; }

    public ConnectionSettings? Connection { get; private init; }

    /// <summary>The embedded server that the source must start, or null.</summary>
    public ICoordinationEndpoint? Server { get; private init; }

    /// <summary>The policy of a source that was added to a configuration builder.</summary>
    public static StartPolicy WithoutHost(CoordinationConfigurationSource source, IConfigurationBuilder builder) => new()
    {
        Client = source.Dependencies.SharedClient,
        Fallback = source.FallbackFile is null ? null : LocateFallback(source, (builder as IConfiguration)?["environment"]
            ?? Environment.GetEnvironmentVariable("DOTNET_ENVIRONMENT") ?? Environment.GetEnvironmentVariable("ASPNETCORE_ENVIRONMENT") ?? "Production"),
    };

    /// <summary>The policy of a source that uses the host's client. It gives the source that client's connection string.</summary>
    public static StartPolicy OfHost(IServiceProvider services, CoordinationConfigurationSource source, object? key, bool isUnderTestHost)
    {
        IHostEnvironment host = services.GetRequiredService<IHostEnvironment>();
        StartPolicy policy = new() { Root = RootRule.NotRequired };
        try
        {
            source.ConnectionString = services.GetRequiredService<IOptionsMonitor<CoordinationOptions>>().Get(key?.ToString()).ConnectionString;
            ConnectionSettings settings = new(services, key);
            policy = policy with { Fallback = LocateFallback(source, host.EnvironmentName, host.ApplicationName, settings.FallbackDirectory, key) };
            policy = policy with { Client = services.OfClient<ICoordinationClient>(key), Connection = settings };
        }
        catch (Exception e) when (policy.Tool is not null)
        {
            // A build machine often lacks the certificates and secrets that the settings name.
            return policy with { Offline = e };
        }

        if (source.ConnectionString.Length > 0)
            return host.IsDevelopment() || isUnderTestHost || policy.AcceptsLocalSettings ? policy : policy.Deployed();

        ICoordinationEndpoint? server = (key is null ? null : services.GetKeyedService<ICoordinationEndpoint>(key)) ?? services.GetService<ICoordinationEndpoint>();
        if (policy.Tool is not null)
        {
            return policy with
            {
                Offline = new InvalidOperationException(OneLine(server is null
                    ? "No server is configured. Set ConnectionStrings:Coordination to use one."
                    : "A build tool does not open the data of an embedded server.")),

                // A developer's embedded server is never available to a tool, and the local settings name that developer's database.
                AcceptsLocalSettings = policy.AcceptsLocalSettings || (server is not null && host.IsDevelopment()),
            };
        }

        // A file would carry values from one test's server to the next.
        source.ConnectionString = "the embedded server";
        return server is { IsTemporary: true } ? policy with { Server = server, HasTemporaryServer = true, Fallback = null } : policy with { Server = server };
    }

    /// <summary>Returns how long the first load can block.</summary>
    public TimeSpan FirstTimeout(TimeSpan configured)
    {
        if (AcceptsLocalSettings)
            return configured < BriefTimeout ? configured : BriefTimeout;
        return HasTemporaryServer && configured < TestTimeout ? TestTimeout : configured;
    }

    /// <summary>Returns the path of a source's file and its owner, or null if the source has no file.</summary>
    private static (string Path, string Owner)? LocateFallback(
        CoordinationConfigurationSource source, string environment, string? application = null, string? directory = null, object? clientKey = null)
    {
        string root = source.ServerPathOf(source.Root), owner = $"{root} in {environment.ToUpperInvariant()}";
        if (source.FallbackFile is not null || string.IsNullOrEmpty(directory))
            return source.FallbackFile is { } file ? (file, owner) : null;

        // The hash separates the sources whose readable names are equal. Another formula would lose every deployed file.
        string identity = string.Join('\n', [application, owner, $"{clientKey}", $"{source.Layout}", .. ConfigurationRoots.Of(source)]);
        string name = string.Concat((application + root).Take(100).Select(static c => char.IsAsciiLetterOrDigit(c) ? c : '-'));
        return (Path.Combine(directory, $"{name}-{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(identity)), 0, 8)}.json"), owner);
    }

    /// <summary>No root can be created before an application's own server runs.</summary>
    private StartPolicy Deployed() => this with
    {
        IsDeployed = true,
        Root = Connection!.HasHostedServer ? RootRule.NotRequired : Connection.IsChrootFromSettingsDirectory ? RootRule.RequiredBesideOthers : RootRule.Required,
    };
}
