using System.Net.Sockets;
using System.Text.Json;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>Tests TLS and SASL between Coordination and Apache ZooKeeper members while clients write.</summary>
public sealed class SecureEnsembleTests : IDisposable
{
    private readonly MemberCredentials _credentials = new();

    public void Dispose() => _credentials.Dispose();

    [Fact]
    public async Task Secured_Apache_ensemble_migrates_without_data_loss_or_changes_to_its_credential_files()
    {
        await using ProcessEnsemble ensemble = Create(MemberKind.Apache, MemberKind.Apache, MemberKind.Apache);
        Dictionary<long, int> adminPorts = ensemble.Members.ToDictionary(static member => member.Id, static _ => LoopbackPort.Free());
        foreach (MemberProcess member in ensemble.Members)
        {
            _credentials.Configure(
                member, round: 3, "audit.enable=true", "admin.enableServer=true", "admin.serverAddress=127.0.0.1",
                $"admin.serverPort={adminPorts[member.Id]}");
        }

        string[] files = Files(ensemble);
        ensemble.StartAll();
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        await AssertOperableAsync(leader, adminPorts[leader.Id]);
        await using MigrationLoad load = await MigrationLoad.StartAsync(ensemble.ConnectionString);
        load.Resume();

        // The followers are replaced first, so they join an Apache leader.
        foreach (MemberProcess member in ensemble.Members.Where(member => member != leader).Append(leader))
        {
            await RestartAsync(ensemble, member, load, () => member.Kind = MemberKind.Current);
            await AssertOperableAsync(member, adminPorts[member.Id]);
        }

        foreach (MemberProcess member in ensemble.Members)
        {
            string output = string.Join('\n', member.Process.Output, member.Process.Error, await member.SendCommandAsync("conf"), await member.SendCommandAsync("envi"));
            Assert.Contains("TLS is required and SASL is required", output, StringComparison.Ordinal);
            Assert.DoesNotContain(MemberCredentials.Secret, output, StringComparison.Ordinal);
        }

        // One member is rolled back, so that an Apache follower joins a Coordination leader.
        leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess rolledBack = ensemble.Members.First(member => member != leader);
        await RestartAsync(ensemble, rolledBack, load, () => rolledBack.Kind = MemberKind.Apache);

        await VerifyAsync(ensemble, load);
        Assert.Equal(files, Files(ensemble));
        TestReport.Line($"secured migration: {load}");
    }

    [Fact]
    public async Task Mixed_ensemble_enables_TLS_and_SASL_in_three_rolling_restarts()
    {
        // Two members need fewer restarts than three. Both are also needed for a quorum, so the test proves that an already reconfigured
        // member can connect to one that is still a stage behind.
        MemberKind[] kinds = [MemberKind.Current, MemberKind.Apache, MemberKind.Current];
        await using ProcessEnsemble ensemble = Create(kinds[..TestScale.Of(quick: 2, middle: 3, full: 3)]);
        ensemble.StartAll();
        await ensemble.ServesAsync(Cancellation);
        await using MigrationLoad load = await MigrationLoad.StartAsync(ensemble.ConnectionString);
        load.Resume();
        for (int round = 1; round <= 3; round++)
        {
            foreach (MemberProcess member in ensemble.Members)
                await RestartAsync(ensemble, member, load, () => _credentials.Configure(member, round));
        }

        await VerifyAsync(ensemble, load);

        // Each line has the form server.N=host:quorumPort:electionPort.
        MemberProcess own = ensemble.Members[0];
        string[] ports = ensemble.Lines[0].Split(':')[1..];
        foreach ((string port, string message) in ports.Zip(["Rejected the quorum connection", "Closed the election connection"]))
        {
            using TcpClient plaintext = new();
            await plaintext.ConnectAsync(own.Host, int.Parse(port), Cancellation);
            await plaintext.GetStream().WriteAsync(new byte[64], Cancellation);
            await LogsAsync(own, message);
        }

        TestReport.Line($"rolling change to TLS and SASL: {load}");
    }

    [Fact]
    public async Task Observer_is_admitted_only_with_its_own_certificate_and_then_receives_a_snapshot()
    {
        LinuxOnly.Require();
        await using ProcessEnsemble ensemble = ProcessEnsemble.Create(new ProcessEnsembleOptions
        {
            Observers = new HashSet<long> { 3 },
            ObserverMasters = true,
            Configuration = new Dictionary<string, string> { ["coordination.bindCertificateToServerId"] = "true" },
            SystemProperties = _credentials.SystemProperties,
        });
        (MemberProcess first, MemberProcess observer) = (ensemble.Members[0], ensemble.Members[2]);
        foreach (MemberProcess voter in ensemble.Members.Take(2))
        {
            _credentials.Configure(voter, round: 3, "forceSnapshotSync=true");
            voter.Start();
        }

        _credentials.Configure(observer, round: 3, $"ssl.quorum.keyStore.location={_credentials.KeyStoreOf(first)}");
        observer.Start();
        await ensemble.ServesAsync([.. ensemble.Members.Take(2)], Cancellation);
        using RawClient writer = await EnsembleInspector.ConnectAsync(first);
        await EnsembleInspector.CreateManyAsync(writer, "/many", 2000);
        List<string> expected = await EnsembleInspector.TreeAsync(writer, "/many");
        await LogsAsync(first, "does not contain the host of server 3");
        Assert.Null(await observer.ModeAsync(Cancellation));

        await observer.KillAsync();
        _credentials.Configure(observer, round: 3);
        observer.Start();
        using RawClient reader = await EnsembleInspector.ConnectAsync(observer);
        await EnsembleInspector.SyncAsync(reader);
        Assert.Equal(expected, await EnsembleInspector.TreeAsync(reader, "/many"));
    }

    private static async Task RestartAsync(ProcessEnsemble ensemble, MemberProcess member, MigrationLoad load, Action change)
    {
        await load.ProceedsAsync();
        await StopAsync(ensemble, member, load);
        change();
        member.Start();
        await ensemble.ServesAsync(Cancellation);
    }

    /// <summary>
    /// An Apache 3.8.0 follower applies writes before it logs them. If its leader stops, it may never log them, and loses them at its next
    /// restart (ZOOKEEPER-4541). So before a leader stops, the test pauses the clients and waits until the Apache followers have logged all
    /// writes.
    /// </summary>
    private static async Task StopAsync(ProcessEnsemble ensemble, MemberProcess member, MigrationLoad load)
    {
        string[] caughtUp = member.Kind == MemberKind.Current && await member.ModeAsync(Cancellation) == "leader"
            ? [.. ensemble.Members.Where(static other => other.Kind == MemberKind.Apache).Select(static other => $"zk_{other.Id}_learner_lag_transactions\t0")]
            : [];
        if (caughtUp.Length > 0)
        {
            await load.PauseAsync();
            await Eventually.HoldsAsync(
                async () => !caughtUp.Except((await member.SendCommandAsync("mntr", Cancellation)).Split('\n'), StringComparer.Ordinal).Any(),
                () => $"An Apache follower has not acknowledged everything to {member}");
        }

        Assert.True(await member.StopAsync(), member.ToString());
        if (caughtUp.Length > 0)
            load.Resume();
    }

    private static async Task VerifyAsync(ProcessEnsemble ensemble, MigrationLoad load)
    {
        await load.ProceedsAsync();
        await load.PauseAsync();
        foreach (MemberProcess member in ensemble.Members)
            await load.VerifyAsync(member);
    }

    /// <summary>
    /// Asserts that an Apache or Coordination member writes the expected audit log line and responds to an AdminServer request.
    /// </summary>
    private static async Task AssertOperableAsync(MemberProcess member, int adminPort)
    {
        string path = $"/audited-{member.Kind}-{member.Id}";
        using (RawClient client = await EnsembleInspector.ConnectAsync(member))
            await EnsembleInspector.CreateAsync(client, path);
        await LogsAsync(member, $"operation=create\tznode={path}\tznode_type=persistent\tresult=success");

        // Coordination opens the AdminServer port after the client port, so a serving member may not accept HTTP requests yet.
        if (member.Kind == MemberKind.Current)
            await LogsAsync(member, "The AdminServer is listening");

        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        string reply = await http.GetStringAsync($"http://127.0.0.1:{adminPort}/commands/configuration", Cancellation);
        using JsonDocument configuration = JsonDocument.Parse(reply);
        Assert.Equal(member.Id, configuration.RootElement.GetProperty("server_id").GetInt64());
        Assert.DoesNotContain(MemberCredentials.Secret, reply, StringComparison.Ordinal);
    }

    private static Task LogsAsync(MemberProcess member, string text) => Eventually.HoldsAsync(
        () => member.Process.Output.Contains(text, StringComparison.Ordinal) || member.Process.Error.Contains(text, StringComparison.Ordinal),
        () => $"'{text}' is not in the log of {member}");

    private string[] Files(ProcessEnsemble ensemble) =>
        [.. _credentials.Contents(), .. ensemble.Members.Select(static member => File.ReadAllText(member.ConfigurationFile))];

    private ProcessEnsemble Create(params MemberKind[] kinds)
    {
        Peers.Require(Peer.Apache);
        return ProcessEnsemble.Create(new ProcessEnsembleOptions
        {
            Kinds = kinds,
            SystemProperties = _credentials.SystemProperties,
        });
    }
}
