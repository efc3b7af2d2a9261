namespace Coordination.Testing;

/// <summary>
/// Server settings with which a busy machine causes neither an election nor a finding about slow fsyncs. They turn off the detection of
/// silent members, so a test that uses them cannot notice a false alarm.
/// </summary>
public static class RelaxedTimeouts
{
    public static IReadOnlyList<string> Arguments { get; } =
        ["-Dcoordination.heartbeatTimeout=0", "-DsyncLimit=30", "-DinitLimit=30", "-DpreAllocSize=1024", "-Dfsync.warningthresholdms=60000"];
}
