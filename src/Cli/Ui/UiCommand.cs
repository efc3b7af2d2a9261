using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using System.Security.Claims;
using System.Security.Cryptography;
using Coordination.Client;
using Coordination.Dashboard;
using Coordination.Recipes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Coordination.Cli.Ui;

/// <summary>Serves the dashboard on a loopback address.</summary>
internal sealed class UiCommand : CliCommand
{
    private const int DefaultPort = 8181;
    private const string WritePolicy = "write";

    private readonly Option<int> _port = new("--port")
    {
        Description = "The port on 127.0.0.1. Use 0 for any free port.",
        DefaultValueFactory = static _ => DefaultPort,
    };

    private readonly Option<bool> _allowWrites = new("--allow-writes")
    {
        Description = "Allow editing znodes, controlling jobs, asking lock holders to release and breaking locks.",
    };

    private readonly Option<bool> _noToken = new("--no-token")
    {
        Description = "Require no login token. Every user of this machine, and every proxy or tunnel on it, can then open the dashboard.",
    };

    private readonly Option<string> _configuration = PathOption("--config-path", "The path at which the configuration page opens.", "/config");
    private readonly Option<string> _services = PathOption("--services-path", "A path to scan completely for services.", "/services");

    private readonly Option<string[]> _elections = new("--election-path")
    {
        Description = "Show locks under this path as elections, like those under /leaders. You can repeat this option.",
        HelpName = "path",
    };

    private readonly Option<string> _jobs = PathOption("--jobs-path", "The parent path of all scheduled jobs.", "/scheduled-jobs");

    public UiCommand()
        : base("ui", "Serve the dashboard on this machine.", "coordination ui", "coordination ui --port 9000 --allow-writes") =>
        AddAll(_port, _allowWrites, _noToken, _configuration, _services, _elections, _jobs);

    public override string Remarks =>
        "The dashboard runs until you press Ctrl+C. It uses your credentials, so keep the link private: it contains the login token.";

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        int port = call.Get(_port);
        if (port is < IPEndPoint.MinPort or > IPEndPoint.MaxPort)
            throw CliException.Usage($"--port must be between 0 and {IPEndPoint.MaxPort}.");

        string? token = call.Get(_noToken) ? null : RandomNumberGenerator.GetHexString(32, lowercase: true);
        Action<CoordinationDashboardOptions> configure = ReadOptions(call, token);
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        CoordinationClient withoutChroot = await call.Connection.ConnectWithoutChrootAsync(cancellationToken);
        configure += options => options.SharedServicesClient = withoutChroot;
        await using WebApplication app = Build(client, port, call.Output);
        if (call.Get(_allowWrites))
            SignIn(app, await ConfigurationWriter.GetDefaultAuthorAsync(client, cancellationToken));
        app.MapCoordinationDashboard("/", configure);
        try
        {
            await app.StartAsync(cancellationToken);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw new CliException(
                ExitCodes.AddressRefused,
                Invariant($"Cannot listen on 127.0.0.1:{port}: {e.GetBaseException().Message.TrimEnd('.')}. Choose another --port."), e);
        }

        string url = app.Urls.Single() + (token is null ? "/" : $"/#token={token}");
        bool isReadOnly = !call.Get(_allowWrites);
        call.Output.Result(new { Url = url, ReadOnly = isReadOnly }, $"Dashboard: {url}");
        if (!call.Json)
            call.Output.Note((isReadOnly ? "It is read-only. To edit, pass --allow-writes." : "Writes are allowed.") + " Press Ctrl+C to stop.");

        await app.WaitForShutdownAsync(cancellationToken);
        return ExitCodes.Success;
    }

    private static Option<string> PathOption(string name, string description, string defaultPath) =>
        new(name) { Description = description, HelpName = "path", DefaultValueFactory = _ => defaultPath };

    /// <summary>Attributes every change to the user of the tool, whose credentials make it. This grants no access.</summary>
    private static void SignIn(WebApplication app, string author) => app.Use((context, next) =>
    {
        context.User = new(new ClaimsIdentity([new(ClaimTypes.Name, author)]));
        return next(context);
    });

    /// <summary>Uses an empty builder, so that no settings file or <c>ASPNETCORE_</c> variable can add a public address.</summary>
    private static WebApplication Build(ICoordinationClient client, int port, Output output)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new() { ContentRootPath = AppContext.BaseDirectory });
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port));
        builder.Services.AddRoutingCore()
            .AddSingleton(client)
            .AddSingleton<IHostLifetime, CommandLifetime>()
            .AddSingleton<ILoggerProvider>(_ => new DashboardNotes(output))
            .Configure<HostOptions>(static host => host.ShutdownTimeout = TimeSpan.FromSeconds(2))
            .AddAuthorizationBuilder().AddPolicy(WritePolicy, static policy => policy.RequireAssertion(static _ => true));
        return builder.Build();
    }

    private Action<CoordinationDashboardOptions> ReadOptions(Invocation call, string? token)
    {
        string configuration = call.ResolvePath(call.Get(_configuration)!).Value;
        string services = call.ResolvePath(call.Get(_services)!).Value;
        List<string> elections = [.. (call.Get(_elections) ?? []).Select(path => call.ResolvePath(path).Value)];
        string jobs = call.ResolvePath(call.Get(_jobs)!).Value;
        return options =>
        {
            options.LoginToken = token;
            options.TrustLoopback = token is null;
            options.WritePolicy = call.Get(_allowWrites) ? WritePolicy : null;
            options.ConfigurationPath = configuration;
            options.ServicesPath = services;
            elections.ForEach(options.ElectionPaths.Add);
            options.JobsPath = jobs;
        };
    }

    /// <summary>A host lifetime that leaves Ctrl+C to the tool. The default lifetime would intercept it, even in the shell.</summary>
    private sealed class CommandLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
