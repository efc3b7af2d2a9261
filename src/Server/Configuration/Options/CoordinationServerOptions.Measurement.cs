using Coordination.Server.Configuration;
using Coordination.Server.Threading;

namespace Coordination.Server;

/// <content>Internal settings for benchmarks.</content>
public sealed partial class CoordinationServerOptions
{
    internal SyncStrategy Sync { get; set; } = SyncStrategy.InPlace;

    internal TransportKind Transport { get; set; } = TransportDefault.Kind;

    internal TimeSpan Spin { get; set; } = TimeSpan.FromMicroseconds(100);

    private static readonly TimeSpan MaxSpinOfMember = TimeSpan.FromMicroseconds(30);

    /// <summary>
    /// Returns how long a waiting thread spins before it sleeps. It is zero on one core, where spinning delays the thread being waited for.
    /// It is capped on an ensemble member, which mostly waits for other members' disks, too long for spinning to help.
    /// </summary>
    internal TimeSpan SpinOf(bool isMember)
    {
        if (Environment.ProcessorCount == 1)
            return TimeSpan.Zero;
        return isMember && Spin > MaxSpinOfMember ? MaxSpinOfMember : Spin;
    }
}
