using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli;

/// <summary>The connection defined by the command line, the environment and the saved context. Settings are loaded on first use.</summary>
internal sealed class Connection(ConnectionRequest request, Terminal terminal, Output output) : IAsyncDisposable
{
    public const string DefaultServer = "127.0.0.1:2181";

    private static readonly TimeSpan MinimumAttempt = TimeSpan.FromSeconds(1.5);

    private int _attempts;
    private bool _hasCheckedChroot;
    private ConnectionContext? _settings;
    private ConnectionContext? _withSecrets;
    private CoordinationClient? _client;
    private Connection? _withoutChroot;
    private Connection? _origin;

    /// <summary>The settings that were given on the command line, before the environment and the saved context are merged in.</summary>
    public ConnectionRequest Request => request;

    /// <summary>The name of the application in whose chroot the command runs, or null.</summary>
    public string? Application => request.App ?? terminal.Variable("COORDINATION_APP")?.Trim();

    /// <summary>The name or path of the context that <see cref="GetSettingsAsync"/> has read, or null.</summary>
    public string? ContextName { get; private set; }

    /// <summary>The ensemble that was seen to serve through this connection or one from <see cref="With"/>, or null.</summary>
    public ServingEnsemble? Serving { get; private set; }

    /// <summary>Returns the combined settings. It reads secrets and connects only to look up the root of <see cref="Application"/>.</summary>
    public async Task<ConnectionContext> GetSettingsAsync(CancellationToken cancellationToken)
    {
        if (_settings is not null)
            return _settings;

        _settings = await MergeSettingsAsync(cancellationToken);
        if (Application is { } name)
            await EnterApplicationAsync(name, cancellationToken);
        return _settings;
    }

    /// <summary>Returns a connected client that takes server paths. This object owns it.</summary>
    public async Task<CoordinationClient> ConnectWithoutChrootAsync(CancellationToken cancellationToken)
    {
        ConnectionContext settings = await GetSecretsAsync(cancellationToken);
        return await (settings.HasChroot ? WithoutChroot(settings) : this).ConnectAsync(null, cancellationToken);
    }

    /// <summary>Creates a connection that uses only these settings. The caller disposes it.</summary>
    public Connection With(ConnectionContext settings) =>
        new(request, terminal, output) { _settings = settings, _withSecrets = settings, _origin = _origin ?? this };

    /// <summary>Records the serving members of a status that was read with this connection's options.</summary>
    public void RecordServing(EnsembleStatus status) =>
        RecordServing([.. from server in status.Servers where IsServing(server.Role) select server.Address]);

    /// <summary>Records that an AdminServer has run a command that needs a quorum. Only HTTPS shows whose server it is.</summary>
    public void RecordServing(Uri adminServer) => RecordServing(adminServer.Scheme == Uri.UriSchemeHttps ? [adminServer.Authority] : []);

    /// <summary>Returns new client options with the servers, TLS and credentials. It may prompt for the password, once.</summary>
    public async Task<CoordinationOptions> CreateOptionsAsync(CancellationToken cancellationToken) =>
        ClientSettings.ToOptions(await GetSecretsAsync(cancellationToken));

    /// <summary>Returns the connected client, which this object owns. <paramref name="configure"/> applies to the first call only.</summary>
    public async Task<CoordinationClient> ConnectAsync(Action<CoordinationOptions>? configure, CancellationToken cancellationToken)
    {
        CoordinationClient client = await OpenAsync(configure, cancellationToken);
        if (!Interlocked.Exchange(ref _hasCheckedChroot, true))
            await MissingChroot.WarnAsync(client, output, cancellationToken);
        return client;
    }

    private async Task<CoordinationClient> OpenAsync(Action<CoordinationOptions>? configure, CancellationToken cancellationToken)
    {
        if (_client is null)
        {
            CoordinationOptions options = await CreateOptionsAsync(cancellationToken);
            configure?.Invoke(options);

            // The SDK allows each server the whole ConnectTimeout, so one unresponsive server could use up the user's time limit. Split the
            // limit into several shorter attempts instead.
            int servers = options.ConnectionString.Split('/')[0].Split(',', StringSplitOptions.RemoveEmptyEntries).Length;
            _attempts = Math.Max(1, Math.Min(servers, (int)(options.ConnectTimeout / MinimumAttempt)));
            options.ConnectTimeout /= _attempts;
            _client = ClientSettings.CreateClient(options);
        }

        using ProgressLine progress = output.Progress("Connecting");
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task<string?> diagnosis = DiagnoseAsync(_client, stop);
        try
        {
            for (int attempt = 1; ; attempt++)
            {
                try
                {
                    await _client.ConnectAsync(stop.Token);
                    RecordServing(_withSecrets!.Hosts.Split(','));
                    return _client;
                }
                catch (Exception e) when (e is ConnectionUnavailableException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
                {
                    if (attempt < _attempts && !stop.IsCancellationRequested)
                        continue;
                    await stop.CancelAsync();
                    throw new CliException(ExitCodes.CannotConnect, DescribeFailure(_client, await diagnosis), e);
                }
            }
        }
        finally
        {
            await stop.CancelAsync();
            await diagnosis;
        }
    }

    /// <summary>Looks for a mismatch in the TLS options, after a command that created its own client failed to reach any server.</summary>
    public async Task<string?> FindTlsMistakeAsync(CancellationToken cancellationToken)
    {
        if (_withSecrets is null or { Server: null, Admin: not null } || _client is not null)
            return null;

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(ClientSettings.ToOptions(_withSecrets).ConnectTimeout);
        return (await TlsDiagnosis.RunAsync(_withSecrets, deadline.Token)).OfType<string>().FirstOrDefault();
    }

    /// <summary>Returns the AdminServer base URLs, each ending with a slash. The list is empty if none is configured.</summary>
    public async Task<IReadOnlyList<Uri>> GetAdminUrlsAsync(CancellationToken cancellationToken) =>
        AdminHttp.ParseUrls(await GetSettingsAsync(cancellationToken));

    /// <summary>Returns the AdminServer base URLs, or throws with advice if none is configured.</summary>
    public async Task<IReadOnlyList<Uri>> RequireAdminUrlsAsync(CancellationToken cancellationToken) =>
        await GetAdminUrlsAsync(cancellationToken) is [_, ..] urls
            ? urls
            : throw CliException.Usage(
                "This command needs the AdminServer. Pass --admin http://HOST:8080, set COORDINATION_ADMIN, or use a context that has it.");

    /// <summary>
    /// Creates an HTTP client with the TLS settings and the <c>Authorization</c> header. Only connecting has a timeout. The caller disposes it.
    /// </summary>
    public async Task<HttpClient> CreateAdminClientAsync(CancellationToken cancellationToken) =>
        AdminHttp.CreateClient(await CreateOptionsAsync(cancellationToken));

    /// <summary>Reads a secret from a file, without the final line break.</summary>
    public static async Task<string> ReadSecretAsync(Terminal terminal, string file, CancellationToken cancellationToken)
    {
        if (file != "-" && !Path.Exists(terminal.ResolveFile(file)))
            throw CliException.Usage($"The password file {PastedContent.MissingSecretFile}.");

        return InputFile.Decode(await InputFile.ReadAsync(terminal, file, 64 * 1024, cancellationToken), file).Trim('\r', '\n') is [_, ..] secret
            ? secret
            : throw CliException.Usage($"{InputFile.NameOf(file)} contains no password.");
    }

    /// <summary>Returns the user's password from the settings, their password file or a prompt.</summary>
    public static async Task<string> ReadPasswordAsync(
        ConnectionContext settings, Terminal terminal, Output output, CancellationToken cancellationToken)
    {
        if (settings.Password is not null)
            return settings.Password;
        if (settings.PasswordFile is not null)
            return await ReadSecretAsync(terminal, settings.PasswordFile, cancellationToken);
        if (!terminal.IsInputTerminal)
            throw CliException.Usage($"The user '{settings.User}' has no password. Set COORDINATION_PASSWORD or pass --password-file.");

        output.Prompt($"Password for {settings.User}: ");
        return await terminal.ReadLineAsync(hidden: true, cancellationToken) is [_, ..] typed
            ? typed
            : throw CliException.Usage("The password is empty.");
    }

    public async ValueTask DisposeAsync()
    {
        if (_client is not null)
            await _client.DisposeAsync();
        if (_withoutChroot is not null)
            await _withoutChroot.DisposeAsync();
    }

    private static bool IsServing(ServerRole role) => role is ServerRole.Leader or ServerRole.Follower or ServerRole.Observer or ServerRole.Standalone;

    private void RecordServing(string[] addresses)
    {
        if (addresses.Length > 0)
            (_origin ?? this).Serving ??= new(_withSecrets!, addresses);
    }

    private async Task<ConnectionContext> MergeSettingsAsync(CancellationToken cancellationToken)
    {
        var store = new ContextStore(terminal);
        ConnectionContext environment = ConnectionOptions.FromEnvironment(terminal);
        if (request.Context is { } chosen)
        {
            // With --context, use the environment only for missing passwords. Its other variables may describe a different ensemble.
            var secrets = new ConnectionContext
            {
                Password = environment.Password,
                PasswordFile = environment.PasswordFile,
                TlsKeyPassword = environment.TlsKeyPassword,
                TlsKeyPasswordFile = environment.TlsKeyPasswordFile,
            };
            ContextName = chosen;
            return request.Flags.Over(await store.ReadAsync(chosen, cancellationToken)).Over(secrets);
        }

        // If a server was specified, ignore the default context, so that the context's credentials are not sent to that server.
        ConnectionContext given = request.Flags.Over(environment);
        ContextName = terminal.Variable("COORDINATION_CONTEXT")?.Trim() ?? (given.Server is null ? store.Current : null);
        return ContextName is null ? given : given.Over(await store.ReadAsync(ContextName, cancellationToken));
    }

    private async Task EnterApplicationAsync(string name, CancellationToken cancellationToken)
    {
        ConnectionContext settings = _settings!;
        ConnectionContext secrets;
        try
        {
            secrets = await GetSecretsAsync(cancellationToken);
        }
        finally
        {
            // If the lookup fails, a later call must not find settings that lack the chroot.
            (_settings, _withSecrets) = (null, null);
        }

        CoordinationClient client = await WithoutChroot(secrets).ConnectAsync(null, cancellationToken);
        await client.SyncAsync(ApplicationRegistry.RegistryPath, cancellationToken);
        RegisteredApplication application = await ApplicationRegistry.FindAsync(client, name, cancellationToken)
            ?? throw new CliException(ExitCodes.NotFound, $"The application '{name}' does not exist. Run 'coordination app list' to see the names.");
        string server = settings.Hosts + application.Root.Value;
        (_settings, _withSecrets) = (settings with { Server = server }, secrets with { Server = server });
    }

    private Connection WithoutChroot(ConnectionContext secrets)
    {
        ConnectionContext settings = secrets with { Server = secrets.Hosts };
        return _withoutChroot ??= With(settings);
    }

    /// <summary>
    /// Waits for the first failed connection attempt, and then describes a TLS mismatch or returns null. If the TLS options are wrong for
    /// every server, cancels <c>stop</c> to end further attempts.
    /// </summary>
    private async Task<string?> DiagnoseAsync(CoordinationClient client, CancellationTokenSource stop)
    {
        while (!HasFailedAttempt(client))
        {
            await Task.Delay(100, stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (stop.IsCancellationRequested)
                return null;
        }

        string?[] mistakes = await TlsDiagnosis.RunAsync(_settings!, stop.Token);
        if (Array.TrueForAll(mistakes, static mistake => mistake is not null))
            await stop.CancelAsync();
        return mistakes.OfType<string>().FirstOrDefault();
    }

    private static bool HasFailedAttempt(CoordinationClient client) => client.ConnectionProblem?.StartsWith("Tried", StringComparison.Ordinal) == true;

    private string DescribeFailure(CoordinationClient client, string? tlsMistake)
    {
        if (tlsMistake is not null)
            return $"Cannot connect to {_settings?.Server ?? DefaultServer}. {tlsMistake}";

        string cause = client.ConnectionProblem is { } problem && problem.StartsWith("Tried", StringComparison.Ordinal)
            ? problem
            : $"No server answered within {_settings?.ConnectTimeout ?? "5s"}.";
        string advice = _settings?.Server is null
            ? "Start a server with 'coordination serve', or name one with --server, COORDINATION_SERVER or a context."
            : "Check the address and the TLS options, and that the ensemble has a quorum.";
        return $"Cannot connect to {_settings?.Server ?? DefaultServer}. {cause} {advice}";
    }

    private async Task<ConnectionContext> GetSecretsAsync(CancellationToken cancellationToken)
    {
        ConnectionContext settings = await GetSettingsAsync(cancellationToken);
        if (_withSecrets is not null)
            return _withSecrets;

        ClientSettings.Validate(settings);
        IgnoredOptions.CheckConnection(request.Flags, settings, output);
        if (settings is { TlsKeyPassword: null, TlsKeyPasswordFile: { } keyFile })
            settings = settings with { TlsKeyPassword = await ReadSecretAsync(terminal, keyFile, cancellationToken) };
        if (settings is { User: null } && request.Flags.PasswordFile is not null)
            throw CliException.Usage("--password-file needs a user. Pass --user or set COORDINATION_USER.");
        if (settings.User is not null)
            settings = settings with { Password = await ReadPasswordAsync(settings, terminal, output, cancellationToken) };
        return _withSecrets = settings;
    }
}
