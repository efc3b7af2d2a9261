namespace Coordination.Server;

public sealed partial class CoordinationServerOptions
{
    /// <summary>
    /// The interval between checks for empty containers (<c>znode.container.checkIntervalMs</c>). Unless
    /// <see cref="ContainersPerMinute"/> is set, the server checks sooner when 10,000 or more containers have been added.
    /// </summary>
    /// <value>1 ms to 24 days. Default: 1 min.</value>
    public TimeSpan ContainerCheckInterval { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The maximum number of empty containers and expired TTL znodes deleted per minute (<c>znode.container.maxPerMinute</c>).
    /// </summary>
    /// <value>1 or more. Default: <see cref="int.MaxValue"/>, which means no limit.</value>
    public int ContainersPerMinute { get; set; } = int.MaxValue;

    /// <summary>
    /// How long a container that has never had a child is kept (<c>znode.container.maxNeverUsedIntervalMs</c>). While the tree is above its
    /// memory limit, such a container is kept for at most <see cref="ContainerCheckInterval"/> if it has no data.
    /// </summary>
    /// <value>Up to 24 days, or zero for no limit. Default: zero.</value>
    public TimeSpan ContainerMaxNeverUsed { get; set; }

    /// <summary>Whether clients can create TTL znodes (<c>extendedTypesEnabled</c>). Existing TTL znodes expire regardless.</summary>
    /// <value>Default: false.</value>
    public bool ExtendedTypes { get; set; }

    /// <summary>Whether writes that exceed a hard quota are rejected (<c>enforceQuota</c>). If false, they are only logged.</summary>
    /// <value>Default: false.</value>
    public bool EnforceQuota { get; set; }

    /// <summary>
    /// Whether the member list can be changed while the ensemble runs (<c>reconfigEnabled</c>). A standalone server always rejects
    /// reconfiguration; this setting changes only the error code.
    /// </summary>
    /// <value>Default: false.</value>
    public bool ReconfigEnabled { get; set; }
}
