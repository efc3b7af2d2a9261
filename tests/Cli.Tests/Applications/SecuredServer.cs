using Coordination.Cli.Certificates;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Cli.Tests.Applications;

/// <summary>One embedded server with the certificates from <c>init</c>, and a tool that connects as its administrator.</summary>
internal sealed class SecuredServer(TestTool tool, EmbeddedServer server) : IAsyncDisposable
{
    public const string AsOrders = "--context ensemble/apps/orders/context.json";
    public const string AsBilling = "--context ensemble/apps/billing/context.json";
    public const string AsAnn = "--context ensemble/people/ann/context.json";
    public const string AsSam = "--context ensemble/people/sam/context.json";
    public const string Sam = "--tls-cert ensemble/people/sam/sam.pem";
    public const string AsApp = "--tls-cert ensemble/app/app.pem";

    public TestTool Tool => tool;

    /// <summary>The server's clock, if <see cref="StartAsync"/> has started it.</summary>
    public FakeTimeProvider? Clock { get; private init; }

    public ConnectionContext Administrator => new()
    {
        Server = $"127.0.0.1:{server.SecurePort}",
        TlsCa = PathOf("ensemble/ca.pem"),
        TlsCert = PathOf("ensemble/admin.pem"),
        ConnectTimeout = $"{Hang.Limit.TotalSeconds}s",
    };

    public static async Task<SecuredServer> StartAsync(bool inheritsAcls = true, string? dataDirectory = null, long? memoryLimit = null)
    {
        var tool = new TestTool();
        await tool.SucceedAsync("init");
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow);
        EmbeddedServer server = await EmbeddedServer.StartAsync(new()
        {
            DataDirectory = dataDirectory,
            TimeProvider = clock,
            Configure = options =>
            {
                options.Tls.Port = 0;
                options.Tls.KeyStore.Location = tool.Directory.Combine("ensemble/member-1/member.pem");
                options.Tls.TrustStore.Location = tool.Directory.Combine("ensemble/member-1/clients-ca.pem");
                options.Security.SuperSubject = "CN=admin";
                options.Security.InheritAcls = inheritsAcls;
                options.EnforceQuota = true;
                options.MemoryLimit = memoryLimit ?? options.MemoryLimit;
            },
        });
        var secured = new SecuredServer(tool, server) { Clock = clock };
        ContextFile.Write(secured.PathOf("ensemble/context.json"), secured.Administrator);
        await tool.SucceedAsync("context", "add", "production", "--from", "ensemble/context.json", "--use");
        return secured;
    }

    public string PathOf(string file) => tool.Directory.Combine(file);

    public Task<CommandResult> RunAsync(string line) => tool.RunAsync([.. line.Split(' '), "--connect-timeout", $"{Hang.Limit.TotalSeconds}s"]);

    /// <summary>Runs the command lines in order, and returns the last result.</summary>
    public async Task<CommandResult> SucceedAsync(params string[] lines)
    {
        CommandResult? result = null;
        foreach (string line in lines)
            result = await ExpectAsync(line, ExitCodes.Success);
        return result!;
    }

    public async Task<CommandResult> ExpectAsync(string line, int exitCode, string inError = "")
    {
        CommandResult result = await RunAsync(line);
        Assert.True(result.ExitCode == exitCode, $"'{line}' exited with {result.ExitCode} instead of {exitCode}.\n{result.Error}");
        return result.Expect(exitCode, inError);
    }

    public async Task DenyAsync(params string[] lines)
    {
        foreach (string line in lines)
            await ExpectAsync(line, ExitCodes.AccessDenied);
    }

    /// <summary>Writes a certificate that the tool has no record of, as OpenSSL would.</summary>
    public void IssueByHand(string subject, string file)
    {
        using var authority = CertificateAuthority.Load(PathOf("ensemble/authority/clients.pem"));
        PrivateFile.Write(PathOf(file), authority.Issue(subject));
    }

    /// <summary>Whether the server answers a connection with the certificate.</summary>
    public async Task<bool> AcceptsAsync(string file) => (await RunAsync($"status --tls-cert {file}")).ExitCode == ExitCodes.Success;

    public async ValueTask DisposeAsync()
    {
        await server.DisposeAsync();
        await tool.DisposeAsync();
    }
}
