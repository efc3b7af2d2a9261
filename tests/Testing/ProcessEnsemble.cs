using System.Globalization;

namespace Coordination.Testing;

/// <summary>The server implementation that runs an ensemble member.</summary>
public enum MemberKind
{
    /// <summary>The current Coordination server.</summary>
    Current,

    Apache,

    /// <summary>The Coordination server of the latest release.</summary>
    LatestRelease,
}

public sealed record ProcessEnsembleOptions
{
    /// <summary>
    /// Whether to use timeouts so long that no leader is deposed and no session expires, even on a busy machine. A killed member is still
    /// detected at once. Turn this off only in a test that waits for one of those timeouts.
    /// </summary>
    public bool Steady { get; init; } = true;

    /// <summary>The implementation of each member. Server IDs start at 1.</summary>
    public IReadOnlyList<MemberKind> Kinds { get; init; } = [MemberKind.Current, MemberKind.Current, MemberKind.Current];

    /// <summary>The command of the <see cref="MemberKind.Current"/> members, or null for <see cref="ServerProgram.Command"/>.</summary>
    public IReadOnlyList<string>? Command { get; init; }

    public IReadOnlySet<long> Observers { get; init; } = new HashSet<long>();

    /// <summary>
    /// Whether observers replicate from followers (<c>observerMasterPort</c>). That port is the same for all members, so each member gets
    /// its own loopback address.
    /// </summary>
    public bool ObserverMasters { get; init; }

    /// <summary>Whether each member's <c>dataLogDir</c> differs from its <c>dataDir</c>.</summary>
    public bool SeparateLogDirectory { get; init; }

    /// <summary>The network that the members run in, or null for loopback.</summary>
    public DividedNetwork? Network { get; init; }

    /// <summary>The <c>tickTime</c> in milliseconds.</summary>
    public int TickTime { get; init; } = 500;

    /// <summary>Settings for <c>zoo.cfg</c> that add to or override the defaults.</summary>
    public IReadOnlyDictionary<string, string> Configuration { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// A <c>zoo.cfg</c> to use as a template, or null for the test defaults. Each member replaces only the directories, the client address
    /// and the member list. With a template, <c>myid</c> is a symbolic link, as in Debian's package.
    /// </summary>
    public string? Template { get; init; }

    /// <summary>System properties (<c>-Dname=value</c>) for both Apache and Coordination members.</summary>
    public IReadOnlyDictionary<string, string> SystemProperties { get; init; } = new Dictionary<string, string>();

    /// <summary>Environment variables to set on top of the inherited ones.</summary>
    public IReadOnlyDictionary<string, string?> Environment { get; init; } = new Dictionary<string, string?>();

    internal string HostOf(long id) =>
        Network?.AddressOf(id) ?? (ObserverMasters ? string.Create(CultureInfo.InvariantCulture, $"127.0.0.{id}") : "127.0.0.1");
}

/// <summary>
/// An ensemble of real server processes, each with its own <c>zoo.cfg</c>, <c>myid</c> and all four-letter commands enabled.
/// </summary>
public sealed class ProcessEnsemble : IAsyncDisposable
{
    private readonly List<MemberProcess> _members = [];
    private readonly Random _startOrder = new(TestSeed.Value);
    private readonly string _leaderMode;

    private ProcessEnsemble(ProcessEnsembleOptions options)
    {
        int size = options.Kinds.Count;
        _leaderMode = size == 1 && !options.Configuration.ContainsKey("standaloneEnabled") ? "standalone" : "leader";
        int[] ports = LoopbackPort.Free((3 * size) + 1);
        if (options.ObserverMasters)
            options = options with { Configuration = new Dictionary<string, string>(options.Configuration) { ["observerMasterPort"] = $"{ports[^1]}" } };
        string[] lines = new string[size];
        for (int i = 0; i < size; i++)
        {
            string role = options.Observers.Contains(i + 1) ? ":observer" : "";
            lines[i] = $"server.{i + 1}={options.HostOf(i + 1)}:{ports[size + i]}:{ports[(2 * size) + i]}{role}";
        }

        Lines = lines;
        for (int i = 0; i < size; i++)
            _members.Add(new MemberProcess(options.Kinds[i], options, i + 1, ports[i], lines));
    }

    /// <summary>All members, running or not.</summary>
    public IReadOnlyList<MemberProcess> Members => _members;

    /// <summary>The <c>server.N=…</c> lines of <c>zoo.cfg</c>.</summary>
    public IReadOnlyList<string> Lines { get; }

    public string ConnectionString => string.Join(',', _members.Select(static member => member.ConnectionString));

    /// <summary>Creates the members and their directories, but does not start them.</summary>
    public static ProcessEnsemble Create(ProcessEnsembleOptions options) => new(options);

    /// <summary>
    /// Starts all members, by default three Coordination servers, and waits until one leads and the others follow or observe.
    /// </summary>
    public static async Task<ProcessEnsemble> StartAsync(ProcessEnsembleOptions? options = null, CancellationToken cancellationToken = default)
    {
        for (int attempt = 1; ; attempt++)
        {
            ProcessEnsemble ensemble = new(options ?? new ProcessEnsembleOptions());
            try
            {
                ensemble.StartAll();
                await ensemble.ServesAsync(cancellationToken);
                return ensemble;
            }
            catch (PortTakenException) when (attempt < LoopbackPort.Attempts)
            {
                await ensemble.DisposeAsync();
            }
            catch
            {
                await ensemble.DisposeAsync();
                throw;
            }
        }
    }

    /// <summary>Starts all stopped members in random order.</summary>
    public void StartAll()
    {
        MemberProcess[] down = [.. _members.Where(static member => !member.IsRunning)];
        _startOrder.Shuffle(down);
        Array.ForEach(down, static member => member.Start());
    }

    /// <summary>
    /// Waits until exactly one running member leads and all other running, unpaused members follow or observe. Returns the leader.
    /// </summary>
    public Task<MemberProcess> ServesAsync(CancellationToken cancellationToken = default) => ServesAsync(_members, cancellationToken);

    /// <summary>Waits until the given members serve, ignoring all other members. Returns the leader.</summary>
    public async Task<MemberProcess> ServesAsync(IReadOnlyList<MemberProcess> members, CancellationToken cancellationToken = default)
    {
        MemberProcess? leader = null;
        await Eventually.HoldsAsync(
            async () =>
            {
                MemberProcess[] running = [.. members.Where(static member => member.IsRunning && !member.IsPaused)];
                string?[] modes = await Task.WhenAll(running.Select(member => member.ModeAsync(cancellationToken)));

                // A removed or deposed leader may briefly still report itself as the leader.
                int index = Array.IndexOf(modes, _leaderMode);
                leader = index >= 0 && Array.LastIndexOf(modes, _leaderMode) == index ? running[index] : null;
                return leader is not null && Array.TrueForAll(modes, mode => mode == _leaderMode || mode is "follower" or "observer");
            },
            Hang.Limit,
            ToString,
            cancellationToken);
        return leader!;
    }

    /// <summary>Returns the output of all members, for failure messages.</summary>
    public override string ToString() => string.Join('\n', _members);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => await Task.WhenAll(_members.Select(static member => member.DisposeAsync().AsTask()));
}

/// <summary>A server found one of its ports in use. The caller can retry with other ports.</summary>
public sealed class PortTakenException(string message) : Exception(message);
