using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// The client load during a migration. Each client keeps one session and one ephemeral znode throughout, and creates znodes sequentially.
/// It retries a create whose response was lost, as an application would. Any other error fails the test.
/// </summary>
internal sealed class MigrationLoad : IAsyncDisposable
{
    private const int Applications = 3;

    // Longer than any outage that the tests cause.
    private static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(40);

    private readonly List<Application> _applications = [];
    private CancellationTokenSource _enough = new();
    private Task _working = Task.CompletedTask;

    private MigrationLoad()
    {
    }

    /// <summary>Connects all clients without starting their writes.</summary>
    public static async Task<MigrationLoad> StartAsync(string servers)
    {
        MigrationLoad load = new();
        for (int number = 0; number < Applications; number++)
        {
            MemberLog log = new();
            CoordinationClient client = new(
                new CoordinationOptions { ConnectionString = servers, SessionTimeout = SessionTimeout },
                new CoordinationClientServices { Logger = log.CreateLogger($"client {number}") });
            Application application = new(client, number, log);
            load._applications.Add(application);
            await application.BeginAsync();
        }

        return load;
    }

    public void Resume()
    {
        _enough = new CancellationTokenSource();
        _working = Task.WhenAll(_applications.Select(application => Task.Run(() => application.WriteAsync(_enough.Token))));
    }

    /// <summary>Waits until each client has completed another write. Rethrows the exception of a client that failed.</summary>
    public async Task ProceedsAsync()
    {
        Task proceeding = Task.WhenAll(_applications.Select(static application => application.ProceedsAsync()));
        await await Task.WhenAny(proceeding, _working).WaitAsync(Hang.Limit);
    }

    /// <summary>Waits for the current writes and then stops writing. The sessions stay open.</summary>
    public async Task PauseAsync()
    {
        await _enough.CancelAsync();
        await _working;
        _enough.Dispose();
    }

    /// <summary>Asserts that a member has every acknowledged write with its zxid, and every session's ephemeral znode.</summary>
    public async Task VerifyAsync(MemberProcess member)
    {
        using RawClient client = await EnsembleInspector.ConnectAsync(member);
        await EnsembleInspector.SyncAsync(client);
        foreach (Application application in _applications)
            await application.VerifyAsync(client, member.ToString());
    }

    /// <inheritdoc/>
    public override string ToString() =>
        $"{_applications.Sum(static one => one.Written)} writes, {_applications.Sum(static one => one.Repeated)} of them retried";

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (!_working.IsCompleted)
            await _enough.CancelAsync();
        foreach (Application application in _applications)
            await application.DisposeAsync();
    }

    private sealed class Application(CoordinationClient client, int number, MemberLog log) : IAsyncDisposable
    {
        private readonly List<long?> _transactions = [];
        private TaskCompletionSource _proceeding = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private SessionInfo? _session;
        private Znode? _held;

        public int Written => _transactions.Count;

        public int Repeated { get; private set; }

        private string Parent => $"/application-{number}";

        private string Held => $"/holds-{number}";

        public async Task BeginAsync()
        {
            await client.CreateAsync(Parent);
            _held = await client.CreateAsync(Held, options: new CreateOptions { Kind = CreateKind.Ephemeral });
            _session = client.Session;
            Assert.Equal(SessionTimeout, _session.Timeout);
        }

        public Task ProceedsAsync()
        {
            TaskCompletionSource next = new(TaskCreationOptions.RunContinuationsAsynchronously);
            Volatile.Write(ref _proceeding, next);
            return next.Task;
        }

        public async Task WriteAsync(CancellationToken enough)
        {
            while (!enough.IsCancellationRequested)
            {
                _transactions.Add(await WriteOnceAsync($"{Parent}/{_transactions.Count:D8}"));
                Volatile.Read(ref _proceeding).TrySetResult();
            }
        }

        public async Task VerifyAsync(RawClient reader, string where)
        {
            // Read the ephemeral znode before checking its session: a session that is alive afterward was also alive during the read.
            RawReply held = await reader.CallAsync(OpCode.Exists, new ExistsRequest(Held, Watch: false));
            long session = _session!.Id;
            Assert.True(client.Session.Id == session && !_session.Lost.IsCancellationRequested, $"session {session:x} was lost\n{log}\n{where}");
            Assert.True(
                held.Header.Error == ErrorCode.Ok, $"{Held}: {held.Header.Error}, although session {session:x} is alive\n{log}\n{where}");
            string[] names = await EnsembleInspector.ChildrenAsync(reader, Parent);
            Assert.True(
                Enumerable.Range(0, _transactions.Count).Select(static i => $"{i:D8}").SequenceEqual(names, StringComparer.Ordinal),
                $"{Parent} has {names.Length} children after {_transactions.Count} writes\n{where}");
            List<ZnodeStat> stats = await EnsembleInspector.StatsAsync(reader, [.. names.Select(name => $"{Parent}/{name}"), Held]);
            for (int i = 0; i < _transactions.Count; i++)
            {
                if (_transactions[i] is { } zxid && zxid != stats[i].Czxid)
                    Assert.Fail($"{Parent}/{names[i]} is {stats[i].Czxid:x}\n{where}");
            }

            Assert.Equal((session, _held!.Stat.Czxid), (stats[^1].EphemeralOwner, stats[^1].Czxid));
        }

        public ValueTask DisposeAsync() => client.DisposeAsync();

        /// <summary>Creates a znode, and returns its zxid, or null if the response was lost.</summary>
        private async Task<long?> WriteOnceAsync(string path)
        {
            for (bool isRepeated = false; ; isRepeated = true)
            {
                try
                {
                    Znode created = await client.CreateAsync(path, EnsembleInspector.DataOf(path), cancellationToken: CancellationToken.None);
                    return created.Stat.Czxid;
                }
                catch (ZnodeExistsException) when (isRepeated)
                {
                    return null;
                }
                catch (Exception e) when (e is OutcomeUnknownException or ConnectionUnavailableException)
                {
                    Repeated++;
                }
            }
        }
    }
}
