using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting.Isolation;

/// <summary>Changes the version of an ensemble one member at a time while clients write.</summary>
internal static class RollingChange
{
    /// <summary>
    /// Fails if a write or a session is lost, if a member logs an error, or if the members disagree on the ensemble identity.
    /// </summary>
    /// <param name="leaderFirst">Whether to restart the leader first, as a StatefulSet may, instead of last, as recommended.</param>
    /// <param name="versions">The initial version, followed by the versions to change to.</param>
    public static async Task VerifyAsync(bool leaderFirst, params MemberKind[] versions)
    {
        await using IsolationRun run = new(new() { Kinds = [versions[0], versions[0], versions[0]] });
        await run.ServeAllAsync();
        await using Writer one = await Writer.StartAsync(run, "/one");
        await using Writer other = await Writer.StartAsync(run, "/other");

        await ProgressAsync(run, one, other);
        foreach (MemberKind version in versions.Skip(1))
        {
            (MemberProcess leader, MemberProcess first, MemberProcess second) = await run.ServeAllAsync();
            foreach (MemberProcess member in leaderFirst ? [leader, first, second] : (MemberProcess[])[first, second, leader])
            {
                await IsolationRun.StopAsync(member);
                member.Kind = version;
                await run.ServeAsync(run.All);
                await ProgressAsync(run, one, other);
            }

            await run.IdentityAsync(run.All);
            Assert.All(run.All, static member => Assert.DoesNotContain(" fail: ", member.Process.Output, StringComparison.Ordinal));
        }

        await Task.WhenAll(one.StopAsync(), other.StopAsync());
        foreach (Writer writer in (Writer[])[one, other])
        {
            Assert.Equal(writer.FirstSession, writer.Client.Session.Id);
            foreach (MemberProcess member in run.All)
                Assert.Empty(writer.Acknowledged.Except(await run.ChildrenAsync(member, writer.Parent), StringComparer.Ordinal));
        }

        TestReport.Line($"rolling change: {one.Acknowledged.Count + other.Acknowledged.Count} acknowledged writes, none lost");
    }

    private static Task ProgressAsync(IsolationRun run, params Writer[] writers)
    {
        int[] before = [.. writers.Select(static writer => writer.Acknowledged.Count)];
        return run.WaitAsync(
            () => Task.FromResult(writers.Zip(before).All(static pair => pair.First.Acknowledged.Count >= pair.Second + 50)),
            "a client no longer writes");
    }

    /// <summary>
    /// Creates ephemeral znodes continuously. If the session is lost they disappear, so the check for lost writes also detects a lost
    /// session.
    /// </summary>
    private sealed class Writer : IAsyncDisposable
    {
        private readonly Task _writing;
        private volatile bool _isStopping;

        private Writer(CoordinationClient client, string parent)
        {
            (Client, Parent, FirstSession) = (client, parent, client.Session.Id);
            _writing = Task.Run(WriteAsync, CancellationToken.None);
        }

        public CoordinationClient Client { get; }

        public string Parent { get; }

        public long FirstSession { get; }

        public ConcurrentQueue<string> Acknowledged { get; } = new();

        public static async Task<Writer> StartAsync(IsolationRun run, string parent)
        {
            var client = CoordinationClient.Create(
                run.Ensemble.ConnectionString, static options => options.SessionTimeout = TimeSpan.FromSeconds(40));
            await client.ConnectAsync(Cancellation);
            await client.CreateAsync(parent, cancellationToken: Cancellation);
            return new Writer(client, parent);
        }

        public async Task StopAsync()
        {
            _isStopping = true;
            await _writing.WaitAsync(Hang.Limit, Cancellation);
        }

        public async ValueTask DisposeAsync()
        {
            _isStopping = true;
            await Client.DisposeAsync();
        }

        private async Task WriteAsync()
        {
            for (int i = 0; !_isStopping; i++)
            {
                try
                {
                    await Client.CreateAsync($"{Parent}/{i}", new byte[100], new() { Kind = CreateKind.Ephemeral }, CancellationToken.None);
                    Acknowledged.Enqueue($"{Parent}/{i}");
                }
                catch (Exception e) when (e is OutcomeUnknownException or ConnectionUnavailableException)
                {
                    // The member that the client was connected to has stopped.
                }
            }
        }
    }
}
