using Coordination.Cli.Tests.Applications;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Cli.Tests.Authorities;

/// <summary>
/// A <see cref="SecuredServer"/> with an AdminServer. It runs from the folder <c>host</c>, so that files reach it only when they are copied.
/// </summary>
internal sealed class ReloadingServer(SecuredServer secured, FakeTimeProvider time, ConnectionContext administrator) : IAsyncDisposable
{
    public const string SuperPassword = "found in a backup";

    public SecuredServer Secured => secured;

    public ConnectionContext Administrator => administrator;

    /// <param name="outsideRoot">A root that only the host's trust store for clients contains.</param>
    public static async Task<ReloadingServer> StartAsync(string outsideRoot = "", bool restrictsSuperuser = true)
    {
        var tool = new TestTool();
        await tool.SucceedAsync("init");
        return await OpenAsync(tool, dataDirectory: null, outsideRoot, restrictsSuperuser);
    }

    /// <summary>Starts from the tool's existing folder <c>ensemble</c>, and takes ownership of the tool.</summary>
    public static async Task<ReloadingServer> OpenAsync(TestTool tool, string? dataDirectory, string outsideRoot = "", bool restrictsSuperuser = true)
    {
        Copy(tool, "ensemble/member-1", "host");
        await File.AppendAllTextAsync(tool.Directory.Combine("host/clients-ca.pem"), outsideRoot, CurrentTest.Cancellation);
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        int adminPort = LoopbackPort.Free();
        var secured = new SecuredServer(tool, await EmbeddedServer.StartAsync(new()
        {
            DataDirectory = dataDirectory,
            TimeProvider = time,
            Configure = options =>
            {
                (options.Tls.Port, options.Admin.Port) = (0, adminPort);
                options.Tls.KeyStore.Location = options.QuorumTls.KeyStore.Location = tool.Directory.Combine("host/member.pem");
                options.Tls.TrustStore.Location = tool.Directory.Combine("host/clients-ca.pem");
                options.QuorumTls.TrustStore.Location = tool.Directory.Combine("host/members-ca.pem");
                options.Tls.ReloadCertificates = options.QuorumTls.ReloadCertificates = true;
                options.Admin.ForceHttps = options.Admin.RequireClientCertificate = true;
                (options.Admin.Users, options.Admin.RateLimitInterval) = (["super"], TimeSpan.Zero);
                options.Security.SuperSubject = "CN=admin";
                options.Security.SuperDigest = "super:9DDC7u14Bp/+i5DyE/dZD+wKJ0U=";
                options.Security.SuperUserTrustStore = restrictsSuperuser ? options.QuorumTls.TrustStore.Location : null;
                options.Security.InheritAcls = options.EnforceQuota = true;
            },
        }));
        ConnectionContext administrator = secured.Administrator with { Admin = $"127.0.0.1:{adminPort}" };
        ContextFile.Write(secured.PathOf("ensemble/context.json"), administrator);
        await tool.SucceedAsync("context", "add", "production", "--from", "ensemble/context.json", "--use");
        return new(secured, time, administrator);
    }

    public static void Copy(TestTool tool, string from, string to, string pattern = "*.pem")
    {
        Directory.CreateDirectory(tool.Directory.Combine(to));
        foreach (string file in Directory.GetFiles(tool.Directory.Combine(from), pattern))
            PrivateFile.Write(tool.Directory.Combine($"{to}/{Path.GetFileName(file)}"), File.ReadAllText(file));
    }

    /// <summary>Runs a step that must fail until the member's files are copied, copies them, and repeats the step.</summary>
    public async Task<CommandResult> StepAsync(string line)
    {
        await secured.ExpectAsync($"{line} --wait 0s", ExitCodes.CheckFailed, "to its host");
        Copy(secured.Tool, "ensemble/member-1", "host");
        time.Advance(TimeSpan.FromSeconds(1));
        return await secured.SucceedAsync($"{line} --wait {Hang.Limit.TotalSeconds}s");
    }

    public ValueTask DisposeAsync() => secured.DisposeAsync();
}
