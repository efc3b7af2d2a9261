using System.Collections;
using System.Collections.Concurrent;
using System.Numerics;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Election;

namespace Coordination.Server.Tests.Consensus.Cluster;

/// <summary>
/// Hashes all the state that can affect a simulation's future. It visits every field by reflection, so new fields are included
/// automatically. It skips constants, counters and elections, which are explored separately.
/// </summary>
internal sealed class StateHash
{
    private static readonly ConcurrentDictionary<Type, FieldInfo[]> FieldsOf = new();

    private static readonly HashSet<Type> Ignored =
    [
        typeof(SimulatedEnsemble), typeof(ZabOptions), typeof(ZabOutbox), typeof(Membership), typeof(Quorum), typeof(QuorumConfiguration),
        typeof(LeaderElection), typeof(Random),
    ];

    // These fields are not hashed: they hold link IDs, election rounds and diagnostics.
    private static readonly HashSet<string> IgnoredFields =
    [
        "<Id>k__BackingField", "<Round>k__BackingField", "<Trace>k__BackingField", "<Probes>k__BackingField",
        "<Proposed>k__BackingField", "<SyncsConfirmed>k__BackingField"];

    private readonly Dictionary<object, int> _seen = new(ReferenceEqualityComparer.Instance);
    private ulong _hash = 0xCBF29CE484222325;

    public ulong Value => _hash;

    public void Add(object? value)
    {
        switch (value)
        {
            case null:
                Mix(1);
                break;
            case string text:
                Mix(MemoryMarshal.AsBytes(text.AsSpan()));
                break;
            case byte[] bytes:
                Mix(bytes);
                break;
            case FrameBuffer buffer:
                Mix(buffer.WrittenSpan);
                break;
            case Zxid zxid:
                Mix((ulong)zxid.Value);
                break;
            case Entry entry:
                Mix((ulong)entry.Zxid.Value);
                Mix((ulong)entry.Number);
                break;
            case Delegate call:
                Mix(MemoryMarshal.AsBytes(call.Method.Name.AsSpan()));
                Add(call.Target);
                break;
            case IConvertible number:
                Mix((ulong)number.ToInt64(null));
                break;
            default:
                AddParts(value);
                break;
        }
    }

    public void Mix(ulong value) => _hash = (BitOperations.RotateLeft(_hash, 23) ^ value) * 0x9E3779B97F4A7C15;

    private void AddParts(object value)
    {
        Type type = value.GetType();
        if (Ignored.Contains(type))
            return;

        if (!type.IsValueType)
        {
            // An object that was already visited is hashed by its visit order.
            ref int place = ref CollectionsMarshal.GetValueRefOrAddDefault(_seen, value, out bool isKnown);
            if (isKnown)
            {
                Mix((ulong)place);
                return;
            }

            place = _seen.Count;
        }

        if (value is History history)
        {
            Add(history);
        }
        else if (value is IEnumerable many and not ITuple)
        {
            foreach (object? one in many)
                Add(one);
            Mix(2);
        }
        else
        {
            foreach (FieldInfo field in FieldsOf.GetOrAdd(type, Find))
                Add(field.GetValue(value));
        }
    }

    /// <summary>Hashes a history without its internal entry indexes, which grow without bound and do not affect behavior.</summary>
    private void Add(History history)
    {
        foreach (Zxid mark in (ReadOnlySpan<Zxid>)[history.Base, history.Last, history.Persisted, history.Committed, history.Agreed, history.Delivered])
            Mix((ulong)mark.Value);
        for (long number = history.FindAfter(history.Base); number < history.End; number++)
            Mix(history.At(number));
    }

    private void Mix(ReadOnlySpan<byte> bytes)
    {
        Mix((ulong)bytes.Length);
        while (bytes.Length >= sizeof(ulong))
        {
            Mix(MemoryMarshal.Read<ulong>(bytes));
            bytes = bytes[sizeof(ulong)..];
        }

        foreach (byte one in bytes)
            Mix(one);
    }

    private static FieldInfo[] Find(Type type)
    {
        List<FieldInfo> fields = [];
        for (Type? part = type; part is not null && part != typeof(object); part = part.BaseType)
        {
            fields.AddRange(part.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly)
                .Where(static field => !IgnoredFields.Contains(field.Name) && !Ignored.Contains(field.FieldType)));
        }

        return [.. fields];
    }
}
