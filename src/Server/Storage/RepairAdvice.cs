namespace Coordination.Server.Storage;

/// <summary>Advice that is shared by all messages about damaged data files.</summary>
internal static class RepairAdvice
{
    /// <summary>
    /// Warns against restoring or editing a member's files. With an older or shorter history, the member would vote without writes that it
    /// has acknowledged.
    /// </summary>
    public const string ForMember =
        "On an ensemble member, do not restore or edit files, because the ensemble could lose acknowledged writes. While the other members "
        + "are serving, replace this member's data as described in docs/server/ensembles.md.";

    /// <summary>A warning to append to any repair advice that is safe only for a standalone server.</summary>
    public const string StandaloneOnly = "This advice is for a standalone server. " + ForMember;
}
