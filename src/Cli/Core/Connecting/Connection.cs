using Coordination.Client;

namespace Coordination.Cli;

/// <summary>The connection that the command line, the environment and the context describe. It reads nothing until it is used.</summary>
internal sealed class Connection(ConnectionRequest request, Terminal terminal, Output output) : IAsyncDisposable
{
    public const string DefaultServer = "127.0.0.1:2181";

    private ConnectionContext? _settings;
    private ConnectionContext? _withSecrets;
    private CoordinationClient? _client;

    /// <summary>The settings on the command line alone.</summary>
    public ConnectionRequest Request => request;

    /// <summary>Returns the combined settings, without reading secret files or prompting.</summary>
    public async Task<ConnectionContext> GetSettingsAsync(CancellationToken cancellationToken)
    {
        if (_settings is not null)
            return _settings;

        var store = new ContextStore(terminal);
        ConnectionContext environment = ConnectionOptions.FromEnvironment(terminal);
        if (request.Context is { } chosen)
        {
            // Variables that describe another ensemble must not redirect an explicit context. They only supply missing secrets.
            var secrets = new ConnectionContext
            {
                Password = environment.Password,
                PasswordFile = environment.PasswordFile,
                TlsKeyPassword = environment.TlsKeyPassword,
                TlsKeyPasswordFile = environment.TlsKeyPasswordFile,
            };
            return _settings = request.Flags.Over(await store.ReadAsync(chosen, cancellationToken)).Over(secrets);
        }

        // The current context's credentials are not sent to a server that was named separately.
        ConnectionContext given = request.Flags.Over(environment);
        string? name = terminal.Variable("COORDINATION_CONTEXT")?.Trim() ?? (given.Server is null ? store.Current : null);
        return _settings = name is null ? given : given.Over(await store.ReadAsync(name, cancellationToken));
    }

    /// <summary>Returns new client options with the servers, TLS and credentials. It may prompt for the password, once.</summary>
    public async Task<CoordinationOptions> CreateOptionsAsync(CancellationToken cancellationToken) =>
        ClientSettings.ToOptions(await GetSecretsAsync(cancellationToken));

    /// <summary>Returns the connected client, which this object owns. <paramref name="configure"/> applies to the first call only.</summary>
    public async Task<CoordinationClient> ConnectAsync(Action<CoordinationOptions>? configure, CancellationToken cancellationToken)
    {
        if (_client is null)
        {
            CoordinationOptions options = await CreateOptionsAsync(cancellationToken);
            configure?.Invoke(options);
            _client = ClientSettings.CreateClient(options);
        }

        try
        {
            using ProgressLine progress = output.Progress("Connecting");
            await _client.ConnectAsync(cancellationToken);
            return _client;
        }
        catch (ConnectionUnavailableException e)
        {
            string advice = _settings?.Server is null
                ? "Start a server with 'coordination serve', or name one with --server, COORDINATION_SERVER or a context."
                : "Check the address and the TLS options, and that the ensemble has a quorum.";
            throw new CliException(
                ExitCodes.CannotConnect, $"Cannot connect to {_settings?.Server ?? DefaultServer}. {_client.ConnectionProblem} {advice}", e);
        }
    }

    /// <summary>Returns the AdminServer base URLs, each ending with a slash. The list is empty if none is configured.</summary>
    public async Task<IReadOnlyList<Uri>> GetAdminUrlsAsync(CancellationToken cancellationToken) =>
        AdminHttp.ParseUrls(await GetSettingsAsync(cancellationToken));

    /// <summary>Returns the AdminServer base URLs, or throws with advice if none is configured.</summary>
    public async Task<IReadOnlyList<Uri>> RequireAdminUrlsAsync(CancellationToken cancellationToken) =>
        await GetAdminUrlsAsync(cancellationToken) is [_, ..] urls
            ? urls
            : throw CliException.Usage("This command needs the AdminServer. Pass --admin http://HOST:8080, set COORDINATION_ADMIN, or use a context that has it.");

    /// <summary>
    /// Creates an HTTP client with the TLS settings and the <c>Authorization</c> header. Only connecting has a timeout. The caller disposes it.
    /// </summary>
    public async Task<HttpClient> CreateAdminClientAsync(CancellationToken cancellationToken) =>
        AdminHttp.CreateClient(await CreateOptionsAsync(cancellationToken));

    /// <summary>Reads a file that contains one secret. The final line break is not part of it.</summary>
    public static async Task<string> ReadSecretAsync(Terminal terminal, string file, CancellationToken cancellationToken) =>
        InputFile.Decode(await InputFile.ReadAsync(terminal, file, 64 * 1024, cancellationToken), file).Trim('\r', '\n') is [_, ..] secret
            ? secret
            : throw CliException.Usage($"The password file {file} is empty.");

    public ValueTask DisposeAsync() => _client?.DisposeAsync() ?? ValueTask.CompletedTask;

    private async Task<ConnectionContext> GetSecretsAsync(CancellationToken cancellationToken)
    {
        if (_withSecrets is not null)
            return _withSecrets;

        ConnectionContext settings = await GetSettingsAsync(cancellationToken);
        ClientSettings.Validate(settings);
        if (settings is { TlsKeyPassword: null, TlsKeyPasswordFile: { } keyFile })
            settings = settings with { TlsKeyPassword = await ReadSecretAsync(terminal, keyFile, cancellationToken) };
        if (settings is { User: null } && request.Flags.PasswordFile is not null)
            throw CliException.Usage("--password-file needs a user. Pass --user or set COORDINATION_USER.");
        if (settings is { User: not null, Password: null, PasswordFile: { } file })
            settings = settings with { Password = await ReadSecretAsync(terminal, file, cancellationToken) };
        if (settings is { User: { } user, Password: null })
        {
            if (!terminal.IsInputTerminal)
                throw CliException.Usage($"The user '{user}' has no password. Set COORDINATION_PASSWORD or pass --password-file.");
            output.Prompt($"Password for {user}: ");
            settings = settings with { Password = await terminal.ReadLineAsync(hidden: true, cancellationToken) ?? "" };
        }

        return _withSecrets = settings;
    }
}
