using System.Globalization;

namespace Coordination.Testing;

/// <summary>What runs a member of an ensemble.</summary>
public enum MemberKind
{
    /// <summary>Our server.</summary>
    Own,

    /// <summary>Apache ZooKeeper's.</summary>
    Apache,

    /// <summary>Our server of release 0.1.0.</summary>
    Released,

    /// <summary>Our server of release 0.1.1. Only the full suite builds it.</summary>
    LatestRelease,
}

/// <summary>How an ensemble of server processes is to be started.</summary>
public sealed record ProgramEnsembleOptions
{
    /// <summary>
    /// Whether timeouts are so long that a busy machine neither deposes a leader nor expires a session. A killed member is still detected at
    /// once. Turn this off only in a test that waits for one of those timeouts.
    /// </summary>
    public bool Steady { get; init; } = true;

    /// <summary>What runs each member; the first has number 1.</summary>
    public IReadOnlyList<MemberKind> Kinds { get; init; } = [MemberKind.Own, MemberKind.Own, MemberKind.Own];

    /// <summary>Numbers of members that only observe.</summary>
    public IReadOnlySet<long> Observers { get; init; } = new HashSet<long>();

    /// <summary>
    /// Whether followers serve the observers (<c>observerMasterPort</c>). The port is the same at all members, so that each gets an address of its
    /// own on loopback.
    /// </summary>
    public bool ObserverMasters { get; init; }

    /// <summary>Whether each member has a <c>dataLogDir</c> of its own.</summary>
    public bool SeparateLogDirectory { get; init; }

    /// <summary>Where the members run; null: all of them on loopback.</summary>
    public DividedNetwork? Network { get; init; }

    /// <summary>Milliseconds per tick.</summary>
    public int TickTime { get; init; } = 500;

    /// <summary>Lines for <c>zoo.cfg</c> on top of the usual ones, by key.</summary>
    public IReadOnlyDictionary<string, string> Configuration { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// A <c>zoo.cfg</c> that somebody else wrote, of which each member changes no more than it has to: <c>dataDir</c>, <c>clientPort</c> and the
    /// members are its own. <c>myid</c> is then a link, as in Debian's package. Null: the settings of these tests.
    /// </summary>
    public string? Template { get; init; }

    /// <summary>System properties (<c>-Dname=value</c>) for members of either kind.</summary>
    public IReadOnlyDictionary<string, string> SystemProperties { get; init; } = new Dictionary<string, string>();

    /// <summary>The address of a member.</summary>
    internal string HostOf(long id) =>
        Network?.AddressOf(id) ?? (ObserverMasters ? string.Create(CultureInfo.InvariantCulture, $"127.0.0.{id}") : "127.0.0.1");
}

/// <summary>
/// Servers as users run them, each in a process of its own with its <c>zoo.cfg</c> and <c>myid</c>, that form one ensemble on loopback. All
/// four-letter words answer.
/// </summary>
public sealed class ProgramEnsemble : IAsyncDisposable
{
    private readonly TempDirectory _home = new("ensemble-");
    private readonly List<ProgramMember> _members = [];
    private readonly Random _startOrder = new(ProofSeed.Value);

    private ProgramEnsemble(ProgramEnsembleOptions options)
    {
        int size = options.Kinds.Count;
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
            _members.Add(new ProgramMember(_home.Combine($"{i + 1}"), options, i + 1, ports[i], lines));
    }

    /// <summary>All members, running or not.</summary>
    public IReadOnlyList<ProgramMember> Members => _members;

    /// <summary>The lines <c>server.N=…</c>.</summary>
    public IReadOnlyList<string> Lines { get; }

    /// <summary>All client addresses, for clients.</summary>
    public string ConnectionString => string.Join(',', _members.Select(static member => member.ConnectionString));

    /// <summary>Creates the directories of the members and starts none of them.</summary>
    /// <param name="options">The settings.</param>
    /// <returns>The stopped ensemble.</returns>
    public static ProgramEnsemble Create(ProgramEnsembleOptions options) => new(options);

    /// <summary>Starts all members and waits until one leads and the others follow or observe.</summary>
    /// <param name="options">Null for three of ours.</param>
    /// <param name="cancellationToken">Ends the wait and the servers.</param>
    /// <returns>The running ensemble.</returns>
    public static async Task<ProgramEnsemble> StartAsync(ProgramEnsembleOptions? options = null, CancellationToken cancellationToken = default)
    {
        for (int attempt = 1; ; attempt++)
        {
            ProgramEnsemble ensemble = new(options ?? new ProgramEnsembleOptions());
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

    /// <summary>Starts all members that do not run, in any order.</summary>
    public void StartAll()
    {
        ProgramMember[] down = [.. _members.Where(static member => !member.IsRunning)];
        _startOrder.Shuffle(down);
        Array.ForEach(down, static member => member.Start());
    }

    /// <summary>Waits until exactly one of the members that run leads, and all others that run and are not paused follow or observe.</summary>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The leader.</returns>
    public Task<ProgramMember> ServesAsync(CancellationToken cancellationToken = default) => ServesAsync(_members, cancellationToken);

    /// <summary>Waits in the same way for some of the members, whatever the others do.</summary>
    /// <param name="members">The members that must serve.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The leader.</returns>
    public async Task<ProgramMember> ServesAsync(IReadOnlyList<ProgramMember> members, CancellationToken cancellationToken = default)
    {
        ProgramMember? leader = null;
        await Eventually.HoldsAsync(
            async () =>
            {
                ProgramMember[] running = [.. members.Where(static member => member.IsRunning && !member.IsPaused)];
                string?[] modes = await Task.WhenAll(running.Select(member => member.ModeAsync(cancellationToken)));

                // One whom the others have removed or given up may call itself the leader for a moment longer.
                int index = Array.IndexOf(modes, "leader");
                leader = index >= 0 && Array.LastIndexOf(modes, "leader") == index ? running[index] : null;
                return leader is not null && Array.TrueForAll(modes, static mode => mode is "leader" or "follower" or "observer");
            },
            Hang.Limit,
            ToString,
            cancellationToken);
        return leader!;
    }

    /// <summary>What all members have said, for messages about failures.</summary>
    /// <returns>Their numbers and outputs.</returns>
    public override string ToString() => string.Join('\n', _members);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_members.Select(static member => member.KillAsync()));
        _home.Dispose();
    }
}

/// <summary>A server found one of its ports in use; another attempt takes others.</summary>
/// <param name="message">What it said.</param>
public sealed class PortTakenException(string message) : Exception(message);
