using System.CommandLine;
using System.Net;
using Coordination.Server;
using Coordination.Server.Commands;
using Coordination.Server.Diagnostics;
using Coordination.Server.Hosting;

namespace Coordination.Cli.Servers;

/// <summary>Runs a server in the foreground, as the server program does.</summary>
internal sealed class ServeCommand : CliCommand
{
    private const string DevelopmentData = "coordination-data";

    private readonly Argument<string?> _file = new("zoo.cfg")
    {
        Description = "The configuration file. Without one, a development server listens on 127.0.0.1.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<int?> _port = new("--port") { Description = "The client port. 0 picks a free one. The default is 2181." };
    private readonly Option<string> _data = new("--data-dir")
    {
        Description = $"The data directory. The default of a development server is ./{DevelopmentData}.",
        HelpName = "directory",
    };

    public ServeCommand()
        : base(
            "serve", "Run a development server, or a server from a zoo.cfg.",
            "coordination serve", "coordination serve --port 0 --json", "coordination serve zoo.cfg -Djute.maxbuffer=4194304")
    {
        Add(_file);
        Add(_port);
        Add(_data);
    }

    public override string Remarks => """
        -Dname=value overrides any zoo.cfg setting. Ctrl+C or SIGTERM stops the server gracefully.
        With --json, each line is an object. The one whose kind is "listening" has the ports.

        Exit codes: 0 stopped, 1 unexpected error, 2 invalid settings, 3 data directory in use,
        4 damaged or missing data, 5 cannot listen on an address, 10 disk failure.
        """;

    public override bool UsesConnection => false;

    public override bool HandlesSignals => true;

    public override bool AcceptsDefinitions => true;

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        if (call.Get(_port) is < 0 or > IPEndPoint.MaxPort)
            throw CliException.Usage("--port must be from 0 to 65535.");

        string? file = call.Get(_file) is { } name ? call.ResolveFile(name) : null;
        List<string> definitions = file is null ? [$"-DdataDir={call.ResolveFile(DevelopmentData)}"] : [];
        definitions.AddRange(call.Definitions);
        if (call.Get(_data) is { } data)
            definitions.Add($"-DdataDir={call.ResolveFile(data)}");
        if (call.Get(_port) is { } port)
            definitions.Add(Invariant($"-DclientPort={port}"));

        // Without a configuration file, ignore the Docker image's ZOO_ variables, which would expose the server on all interfaces.
        Dictionary<string, string> variables = call.Terminal.Variables
            .Where(variable => file is not null || !variable.Key.StartsWith("ZOO_", StringComparison.Ordinal))
            .ToDictionary(StringComparer.Ordinal);
        using var loggers = new LineLoggers(call.Terminal.Output, TimeProvider.System)
        {
            AsJson = call.Json,
            WritesPriorities = call.Terminal.IsProcess && Journal.IsStandardOutput,
        };
        var request = new ServeRequest(file, definitions, variables, (server, options) =>
        {
            if (call.Json)
                loggers.WriteLine(Listening(server, options));
            else if (file is null)
                loggers.WriteLine(Welcome(server, options));
        });
        int code;
        try
        {
            code = await StandaloneProgram.ServeAsync(request, loggers, cancellationToken);
        }
        catch (Exception e)
        {
            code = ExitCode.Of(e);
            string advice = file is null && ServerListeners.IsClientPortRefused(e) ? " Choose another port with --port." : "";
            throw new CliException(code, code == ExitCodes.Unexpected ? e.ToString() : e.Message.TrimEnd('.') + "." + advice, e);
        }

        return code == ExitCodes.Success ? code : throw new CliException(code, "The server failed. Its log has the cause.");
    }

    /// <summary>Returns the address that a client on this machine uses to connect to a listening endpoint.</summary>
    private static string Reachable(IPEndPoint endpoint) =>
        endpoint.Address.Equals(IPAddress.Any) || endpoint.Address.Equals(IPAddress.IPv6Any)
            ? Invariant($"{IPAddress.Loopback}:{endpoint.Port}")
            : endpoint.ToString();

    private static string Listening(ServerHost server, CoordinationServerOptions options) => JsonText.Format(
        new
        {
            Kind = "listening",
            ConnectionString = Reachable(server.Endpoint),
            server.Endpoint.Port,
            SecurePort = server.SecureEndpoint?.Port,
            AdminPort = server.Http?.AdminEndpoint?.Port,
            DataDirectory = Path.GetFullPath(options.DataDirectory),
            ProcessId = Environment.ProcessId,
        });

    private static string Welcome(ServerHost server, CoordinationServerOptions options)
    {
        string address = Reachable(server.Endpoint);
        string option = address == Connection.DefaultServer ? "" : $" --server {ShellWord.Quote(address)}";
        return $"""

            The development server is ready. Press Ctrl+C to stop it.

              Connection string  {address}
              Data               {SafeText.Line(Path.GetFullPath(options.DataDirectory))}

            Try these in another terminal:

              coordination shell{option}
              coordination ui{option}

            """;
    }
}
