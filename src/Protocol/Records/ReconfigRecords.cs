namespace Coordination.Protocol;

/// <summary>The request body of <see cref="OpCode.Reconfig"/>.</summary>
/// <param name="JoiningServers">A comma-separated list of the servers to add or change.</param>
/// <param name="LeavingServers">A comma-separated list of the IDs of the servers to remove.</param>
/// <param name="NewMembers">The complete new membership, as an alternative to joining and leaving servers.</param>
/// <param name="ExpectedConfigId">The version that the current configuration must have, or -1 to accept any version.</param>
internal readonly record struct ReconfigRequest(
    string? JoiningServers,
    string? LeavingServers,
    string? NewMembers,
    long ExpectedConfigId) : IJuteRecord<ReconfigRequest>
{
    /// <inheritdoc/>
    public static ReconfigRequest Read(ref JuteReader reader) => new(
        reader.ReadString(),
        reader.ReadString(),
        reader.ReadString(),
        reader.ReadInt64());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteString(JoiningServers);
        writer.WriteString(LeavingServers);
        writer.WriteString(NewMembers);
        writer.WriteInt64(ExpectedConfigId);
    }
}
