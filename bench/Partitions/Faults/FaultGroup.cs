namespace Coordination.Bench.Partitions.Faults;

/// <summary>What is wrong with an instance.</summary>
internal enum Fault
{
    None,
    CrashesSoon,
    CrashesOnWork,
    Throws,
}

/// <summary>One partitioner. Three healthy instances share it with the instance that has its <paramref name="Fault"/>.</summary>
internal sealed record FaultGroup(string Name, int Tenants, Fault Fault, bool HasFixedList = false)
{
    public static FaultGroup[] Faulty { get; } =
    [
        new("soon-3", 3, Fault.CrashesSoon),
        new("soon-40", 40, Fault.CrashesSoon),
        new("soon-1000", 1000, Fault.CrashesSoon),
        new("on-work", 40, Fault.CrashesOnWork),
        new("throws", 40, Fault.Throws),
    ];

    /// <summary>The partitioners of one partition. Their work is healthy, and their fourth instance is the one that throws elsewhere.</summary>
    public static FaultGroup[] Singles { get; } =
    [
        .. Enumerable.Range(0, 24).Select(static i => new FaultGroup($"hosted-{i}", 1, Fault.None)),
        .. Enumerable.Range(0, 24).Select(static i => new FaultGroup($"fixed-{i}", 1, Fault.None, HasFixedList: true)),
    ];

    public static IEnumerable<FaultGroup> JoinedBy(Fault instance) => Faulty.Concat(Singles).Where(group =>
        instance == Fault.None || group.Fault == instance || (group.Fault == Fault.None && instance == Fault.Throws));

    public string PathOn(string sdk) => $"/{sdk}/{Name}/tenants";
}
