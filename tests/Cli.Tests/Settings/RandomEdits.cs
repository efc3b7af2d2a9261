using System.Buffers.Binary;
using System.Globalization;
using System.Text.Json;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Settings;

/// <summary>
/// Makes random configuration edits while a proxy drops transactions and replies, then rolls back to each retained revision.
/// </summary>
internal sealed class RandomEdits(TestTool tool, string layout, int seed)
{
    private static readonly string[] Names = ["a", "A", "b", "0", "1", "a.b", "x/y"];
    private static readonly string?[] Values = [null, "", "1", "1.50", "True", "é \"//"];

    private readonly Random _random = new(seed);
    private readonly Dictionary<long, string> _states = [];
    private volatile FrameDirection[] _faults = [];
    private int _xid = int.MinValue;
    private int _lost;

    public async Task RunAsync(string server, int edits)
    {
        await using var proxy = FaultProxy.Start(server);
        proxy.Filter = Decide;
        tool.Variables["COORDINATION_SERVER"] = proxy.ConnectionString;
        tool.WithInput("{}");
        await ChangeAsync("import", "-");
        for (int edit = 0; edit < edits; edit++)
        {
            _faults = _random.Next(4) switch { 0 => [FrameDirection.ToClient], 1 when edit % 2 == 0 => [FrameDirection.ToServer], _ => [] };
            await EditAsync();
        }

        JsonElement[] history = [.. (await ConfigAsync("history", "--json")).Json.EnumerateArray()];
        Assert.DoesNotContain(history, static revision => revision.GetProperty("kind").GetString() == "gap");
        Assert.Equal(Math.Min(50, _states.Count) + 1, history.Length);

        // Each rollback adds a revision, which evicts the oldest one.
        foreach (long revision in history.Select(static revision => revision.GetProperty("revision").GetInt64()).Where(_states.ContainsKey).Order().ToList())
        {
            _faults = revision % 4 == 0 ? [FrameDirection.ToClient] : [];
            await ConfigAsync("rollback", revision.ToString(CultureInfo.InvariantCulture));
            Assert.Equal(_states[revision], (await ConfigAsync("get", "--json")).Output);
        }

        Assert.NotEqual(0, _lost);
    }

    /// <summary>Cuts the connection at the next transaction, either before the server gets it or before the client gets the reply.</summary>
    private FrameVerdict Decide(ProxiedFrame frame)
    {
        if (frame.Number == 1 || _faults is not [var fault])
            return FrameVerdict.Forward;

        int xid = BinaryPrimitives.ReadInt32BigEndian(frame.Body.Span);
        if (frame.Direction == FrameDirection.ToServer && BinaryPrimitives.ReadInt32BigEndian(frame.Body.Span[4..]) == (int)OpCode.Multi)
            Volatile.Write(ref _xid, xid);
        if (frame.Direction != fault || xid != Volatile.Read(ref _xid))
            return FrameVerdict.Forward;

        (_faults, _xid) = ([], int.MinValue);
        Interlocked.Increment(ref _lost);
        return FrameVerdict.Cut;
    }

    private async Task EditAsync()
    {
        switch (_random.Next(6))
        {
            case 0:
                string[] keys = [.. JsonSerializer.Deserialize<Dictionary<string, string?>>(_states[_states.Count])!.Keys
                    .Where(static key => !key.StartsWith("$lists:", StringComparison.Ordinal))];
                if (keys.Length > 0)
                    await ChangeAsync("rm", keys[_random.Next(keys.Length)].Split(':')[0], "--yes");
                break;
            case 1:
                tool.WithInput(JsonSerializer.Serialize(new Dictionary<string, object?>
                {
                    [Key()] = _random.GetItems(Values, _random.Next(4)),
                    ["c"] = new { d = Value() },
                }));
                await ChangeAsync(["import", "-", "--allow-mixed-shape", .. _random.Next(3) == 0 ? (string[])["--prune", "--yes"] : []]);
                break;
            default:
                await ChangeAsync("set", Key(), Value() ?? "--null", "--allow-mixed-shape");
                break;
        }
    }

    /// <summary>Runs an edit and asserts that it adds exactly one revision, even if its transaction was sent twice.</summary>
    private async Task ChangeAsync(params string[] arguments)
    {
        CommandResult result = await ConfigAsync(arguments);
        if (result.Lines.Length == 0 && _states.Count > 0)
            return;

        result.Expect(ExitCodes.Success, $"in revision {_states.Count + 1}.");
        _states[_states.Count + 1] = (await ConfigAsync("get", "--json")).Output;
    }

    private string Key() => string.Join(':', _random.GetItems(Names, _random.Next(1, 4)));

    private string? Value() => Values[_random.Next(Values.Length)];

    private Task<CommandResult> ConfigAsync(params string[] arguments) =>
        tool.SucceedAsync(["config", .. arguments, "--root", $"/{layout}", "--layout", layout]);
}
