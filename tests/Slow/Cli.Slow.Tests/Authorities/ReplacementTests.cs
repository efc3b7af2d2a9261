using System.Net.Security;
using System.Net.Sockets;
using System.Reactive.Linq;
using System.Security.Cryptography.X509Certificates;
using Coordination.Cli.Slow.Tests.Production;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Authorities;

/// <summary>Replaces the authorities of three member processes.</summary>
[Collection(nameof(Exclusive))]
public sealed class ReplacementTests : IAsyncDisposable
{
    private const string Backup = "backup nightly.snapshot --overwrite --context ensemble/backup/nightly/context.json";

    private readonly ProductionEnsemble _production = new() { RelaxesTimeouts = true };

    public ValueTask DisposeAsync() => _production.DisposeAsync();

    [Fact]
    public async Task A_copy_of_the_folder_loses_its_access_with_one_leadership_transfer_and_no_failed_request()
    {
        (ProductionApplication orders, _) = await _production.StartAsync();
        await SucceedAsync("cert issue nightly --backup", "cert issue ann --read-only", Backup);
        await ShellAsync("mkdir copy && cp -r ensemble/*.pem ensemble/authority copy && rm copy/admin.pem");
        await SucceedAsync("cert renew admin --directory copy");
        await using CoordinationClient former = _production.Connect("copy/admin.pem");
        long epoch = await EpochAsync(former, "/before");
        string session = await orders.GetAsync("/session");

        await using (var payments = new Payments(orders))
        {
            await payments.ProgressAsync();
            await StepAsync("start", "issue");
            await AssertGitIgnoresKeysAsync();
            string keys = await ShellAsync("cksum ensemble/admin.pem ensemble/apps/*/*.pem");
            await StepAsync("start", "issue");
            Assert.Equal(keys, await ShellAsync("cksum ensemble/admin.pem ensemble/apps/*/*.pem"));
            await _production.DeployAsync("orders");
            await _production.DeployAsync("billing");
            await Eventually.HoldsAsync(
                async () => (await FailAsync("authority switch --wait 0s", "CN=admin (1 connection")).Split("still uses").Length == 2,
                () => orders.Process.Output);
            await StepAsync("switch --force");
            await FailAsync("authority finish --wait 0s", "CN=admin (1 connection");
            Assert.NotNull(await former.ExistsAsync("/before", Cancellation));
            Task finish = StepAsync("finish --force");
            await Task.WhenAll(_production.ConnectionString.Split(',').Select(member => WriteUntilAsync(member, finish)).Append(finish));
            await payments.ProgressAsync();
        }

        await former.SessionChanges.FirstAsync(static change => change.State != SessionState.Connected).Timeout(Hang.Limit);
        Assert.Equal(session, await orders.GetAsync("/session"));
        await using CoordinationClient administrator = _production.Connect();
        Assert.Equal(epoch + 1, await EpochAsync(administrator, "/after"));
        Assert.NotEqual(0, (await _production.RunAsync("status", "--tls-cert", "copy/admin.pem")).ExitCode);
        Assert.DoesNotContain("previous", await SucceedAsync("cert list"), StringComparison.Ordinal);
        await SucceedAsync(Backup, "ls /apps --context ensemble/people/ann/context.json", "doctor --strict");
    }

    [Fact]
    public async Task Applications_with_the_old_root_keep_taking_locks_through_a_replacement_and_restarts()
    {
        string released = ReleasedBuild.Application;
        (ProductionApplication orders, _) = await _production.StartAsync();
        ProductionApplication billing = await _production.StartApplicationAsync("billing", released);
        string[] sessions = [await orders.GetAsync("/session"), await billing.GetAsync("/session")];

        await WhileLockingAsync(StepAsync("start", "issue"));
        await ShellAsync("for name in orders billing; do cp ensemble/apps/$name/$name.pem secrets/$name/; done");
        await WhileLockingAsync(StepAsync("switch", "finish"));
        foreach (int id in (int[])[1, 2, 3])
            await WhileLockingAsync(_production.RestartMemberAsync(id));

        Assert.Equal(sessions, (string[])[await orders.GetAsync("/session"), await billing.GetAsync("/session")]);
        await SucceedAsync("doctor --strict");

        async Task WhileLockingAsync(Task step)
        {
            do
                await Task.WhenAll(orders.GetAsync("/locked"), billing.GetAsync("/locked"));
            while (!step.IsCompleted);
            await step;
        }
    }

    [Fact]
    public async Task Java_and_OpenSSL_connect_at_each_step_with_every_version_of_the_roots()
    {
        Peers.Require(Peer.ZkCli);
        await _production.FollowAsync("Start the ensemble");
        await ShellAsync("cp ensemble/ca.pem old.pem");
        await StepAsync("start", "issue");
        await ShellAsync("cp ensemble/ca.pem both.pem");
        await ConnectAsync("both.pem");
        await StepAsync("switch", "finish");
        await ConnectAsync("old.pem", "both.pem", "ensemble/ca.pem");
        await StepAsync("start", "issue", "switch", "finish");
        await ConnectAsync("old.pem", "both.pem", "ensemble/ca.pem");

        async Task ConnectAsync(params string[] files)
        {
            string server = _production.ConnectionString.Split(',')[0];
            foreach (string roots in files)
            {
                await ShellAsync(
                    $"openssl s_client -connect {server} -cert ensemble/admin.pem -CAfile {roots} -no-CApath -no-CAstore -verify_return_error "
                    + "-x509_strict </dev/null");
                string output = await ShellAsync(
                    $"{Peers.Java} -XX:TieredStopAtLevel=1 -Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty "
                    + $"-Dzookeeper.client.secure=true -Dzookeeper.ssl.keyStore.location=ensemble/admin.pem -Dzookeeper.ssl.trustStore.location={roots} "
                    + $"-cp {Peers.ZooKeeperClassPath}:{Peers.NettyClassPath} org.apache.zookeeper.ZooKeeperMain -server {server} ls /");
                Assert.Contains("zookeeper]", output, StringComparison.Ordinal);
            }
        }
    }

    [Fact]
    public async Task An_ensemble_from_the_latest_release_recovers_from_a_lost_folder()
    {
        _production.Tool = ReleasedBuild.Tool;
        await _production.FollowAsync("Start the ensemble");
        await SucceedAsync("app add orders");
        _production.Tool = ProductionEnsemble.CurrentTool;
        await _production.RestartMemberAsync(1);
        await SucceedAsync("cert issue nightly --backup", Backup);
        await AssertBackupCertificateIsRejectedAsync();
        await _production.RestartMemberAsync(2);
        await _production.RestartMemberAsync(3);
        await SucceedAsync("cert issue bob --full --app orders", "create /own --app orders");

        await ShellAsync("mkdir lost && cd ensemble && mv *.pem context.json authority app apps backup people ../lost");
        await StepAsync("start --lost", "issue");
        await _production.Members[3].StopAsync(Hang.Limit);
        await FailAsync("authority switch --force --wait 0s", "Cannot check");
        await _production.RestartMemberAsync(3);
        await StepAsync("switch", "finish");

        Assert.NotEqual(0, (await _production.RunAsync("status", "--tls-cert", "lost/admin.pem")).ExitCode);
        await _production.RestartMemberAsync(1);
        await SucceedAsync(
            Backup, "get /own --context ensemble/apps/orders/context.json", "get /own --context ensemble/people/bob/context.json",
            "app add billing --context ensemble/context.json");
    }

    /// <summary>Keeps unversioned writes in flight on one member. Such a write fails if its connection is lost.</summary>
    private async Task WriteUntilAsync(string member, Task end)
    {
        await using var client = CoordinationClient.Create(member, options => options.Tls = new()
        {
            Enabled = true,
            AuthoritiesFile = _production.Directory.Combine("ensemble/ca.pem"),
            CertificateFile = _production.Directory.Combine("ensemble/admin.pem"),
        });
        await Task.WhenAll(Enumerable.Range(0, 4).Select(async id =>
        {
            for (int version = 0; !end.IsCompleted; version++)
                Assert.Equal(version, (await client.CreateOrSetAsync($"/{member}-{id}", "written", Cancellation)).Version);
        }));
    }

    private static async Task<long> EpochAsync(CoordinationClient client, string path) =>
        new Zxid((await client.CreateAsync(path, cancellationToken: Cancellation)).Stat.Czxid).Epoch;

    private async Task AssertBackupCertificateIsRejectedAsync()
    {
        const string Certificate = "ensemble/backup/nightly/nightly.pem";
        await using CoordinationClient client = _production.Connect(Certificate);
        Assert.All((await client.GetEnsembleStatusAsync(new(), Cancellation)).Servers, static server => Assert.NotNull(server.Problem));

        using var certificate = X509Certificate2.CreateFromPemFile(_production.Directory.Combine(Certificate));
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(_production.Directory.Combine("ensemble/ca.pem"));
        foreach (int id in (int[])[1, 2])
        {
            string electionPort = await ShellAsync($"grep -h ^server.{id}= ensemble/member-{id}/zoo.cfg* | head -1 | cut -d: -f3");
            using var socket = new TcpClient();
            await socket.ConnectAsync(System.Net.IPEndPoint.Parse($"127.0.0.1:{electionPort.Trim()}"), Cancellation);
            await using var tls = new SslStream(socket.GetStream());
            await tls.AuthenticateAsClientAsync(
                new() { TargetHost = "localhost", CertificateChainPolicy = policy, ClientCertificateContext = SslStreamCertificateContext.Create(certificate, null, true) },
                Cancellation);
            RunningProcess member = _production.Members[id];
            await Eventually.HoldsAsync(
                () => Task.FromResult((member.Output + member.Error).Contains("NotValidForUsage). Check ssl.quorum", StringComparison.Ordinal)), () => member.Output);
        }
    }

    private async Task AssertGitIgnoresKeysAsync()
    {
        string[] visible = (await ShellAsync("git init -q && git ls-files --others --exclude-standard ensemble")).Split('\n');
        string[] secret = (await ShellAsync("grep -rl --include '*.pem' 'PRIVATE KEY' ensemble; ls ensemble/*/secret")).Trim().Split('\n');
        Assert.Contains("ensemble/ca.pem", visible);
        Assert.Contains("ensemble/authority/replacement/members.pem", secret);
        Assert.Empty(secret.Intersect(visible));
    }

    private Task<string> StepAsync(params string[] steps) =>
        SucceedAsync([.. steps.Select(static step => $"authority {step} --wait {Hang.Limit.TotalSeconds}s")]);

    private async Task<string> SucceedAsync(params string[] lines)
    {
        string output = "";
        foreach (string line in lines)
            output = await _production.SucceedAsync(line.Split(' '));
        return output;
    }

    private async Task<string> FailAsync(string line, string inError)
    {
        ProcessResult result = await _production.RunAsync(line.Split(' '));
        Assert.True(result.ExitCode == ExitCodes.CheckFailed && result.Everything.Contains(inError, StringComparison.Ordinal), result.Everything);
        return result.Everything;
    }

    private Task<string> ShellAsync(string line) =>
        ProcessRunner.CheckAsync("/bin/sh", ["-c", line], new() { WorkingDirectory = _production.Directory.Path }, Cancellation);
}
