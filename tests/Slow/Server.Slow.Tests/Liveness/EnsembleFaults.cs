using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Slow.Tests.Liveness;

/// <summary>Injects faults into ensembles of real processes, and waits until they accept writes again.</summary>
internal static class EnsembleFaults
{
    /// <summary>
    /// How long to wait for recovery. It is shorter than the failover tests' 60 s tick time, so recovery that waits for a tick fails.
    /// </summary>
    public static readonly TimeSpan RecoveryTimeout = TimeSpan.FromSeconds(50);

    /// <summary>The port on which a member accepts its followers.</summary>
    public static int QuorumPortOf(this ProcessEnsemble ensemble, MemberProcess member) =>
        int.Parse(ensemble.Lines[(int)member.Id - 1].Split(':')[1], CultureInfo.InvariantCulture);

    /// <summary>Restarts the ensemble with the members' quorum ports redirected to other ports.</summary>
    /// <returns>The leader.</returns>
    public static async Task<MemberProcess> RedirectAsync(this ProcessEnsemble ensemble, Dictionary<MemberProcess, int> ports)
    {
        foreach (MemberProcess member in ensemble.Members)
        {
            await member.KillAsync();
            string text = await File.ReadAllTextAsync(member.ConfigurationFile, Cancellation);
            foreach ((MemberProcess target, int port) in ports.Where(pair => pair.Key != member))
                text = text.Replace($":{ensemble.QuorumPortOf(target)}:", $":{port}:", StringComparison.Ordinal);
            await File.WriteAllTextAsync(member.ConfigurationFile, text, Cancellation);
        }

        ensemble.StartAll();
        return await ensemble.ServesAsync(Cancellation);
    }

    /// <summary>Delays every fsync of a member until the returned process is disposed.</summary>
    public static Task<RunningProcess> DelayFsyncsAsync(this MemberProcess member, TimeSpan delay) => member.DelayAsync("fsync,fdatasync", delay, "1+");

    /// <summary>Delays system calls of a member until the returned process is disposed.</summary>
    /// <param name="when">Which calls of each thread to delay, such as <c>3+10</c> for the third and then every tenth.</param>
    public static async Task<RunningProcess> DelayAsync(this MemberProcess member, string calls, TimeSpan delay, string when)
    {
        RunningProcess strace = RunningProcess.Start(
            Peers.Strace,
            [
                "-f", "-o", "/dev/null", "-p", $"{member.Process.Id}", "-e", $"trace={calls}",
                "-e", $"inject={calls}:delay_enter={(long)delay.TotalMicroseconds}:when={when}",
            ]);
        await Eventually.HoldsAsync(() => strace.Error.Contains("attached", StringComparison.Ordinal), RecoveryTimeout, () => strace.Error, Cancellation);
        return strace;
    }

    /// <summary>Retries until a write through the member succeeds, and returns the write's epoch.</summary>
    public static async Task<int> WriteAsync(this ProcessEnsemble ensemble, MemberProcess member)
    {
        long start = Stopwatch.GetTimestamp();
        while (true)
        {
            Assert.True(Stopwatch.GetElapsedTime(start) < RecoveryTimeout, $"No write succeeded.\n{ensemble}");
            try
            {
                using RawClient client = await RawClient.ConnectAsync(member.Endpoint);
                RawReply reply = await client.CreateAsync("/write-", [], CreateMode.PersistentSequential);
                Assert.Equal(ErrorCode.Ok, reply.Header.Error);
                return new Zxid(reply.Header.Zxid).Epoch;
            }
            catch (Exception e) when (e is IOException or SocketException)
            {
                await Task.Delay(20, Cancellation);
            }
        }
    }

    /// <summary>Kills the leader, and requires that each other member accepts a write within 5 s.</summary>
    public static async Task RequireFailoverAsync(this ProcessEnsemble ensemble, string situation)
    {
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        long start = Stopwatch.GetTimestamp();
        await leader.KillAsync();
        Task writes = Task.WhenAll(ensemble.Members.Where(static member => member.IsRunning).Select(ensemble.WriteAsync));
        await writes.WaitAsync(TimeSpan.FromSeconds(5), Cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.True(writes.IsCompleted, $"No service within 5 s of losing the leader.\n{ensemble}");
        await writes;
        TestReport.Line($"Failover when {situation}: {Stopwatch.GetElapsedTime(start).TotalMilliseconds:F0} ms");
    }

    public static Task LogsAsync(this MemberProcess member, string text) =>
        Eventually.HoldsAsync(() => member.HasLogged(text), RecoveryTimeout, member.ToString, Cancellation);

    public static bool HasLogged(this MemberProcess member, string text) =>
        (member.Process.Output + member.Process.Error).Contains(text, StringComparison.Ordinal);
}
