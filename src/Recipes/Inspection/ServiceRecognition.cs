using System.Text.Json;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Inspection;

internal static class ServiceRecognition
{
    public static List<ServiceDescription> Describe(IEnumerable<Znode> znodes) =>
    [
        .. znodes.Select(TryRead).OfType<InstanceDescription>()
            .OrderBy(static instance => instance.Path)
            .GroupBy(static instance => instance.Path.Parent)
            .Select(static group => new ServiceDescription(group.Key, NameOf(group.Key, group.First().Instance), [.. group]))
            .OrderBy(static service => service.Path),
    ];

    /// <summary>
    /// Parses a znode as a service registration if it has Curator's <c>registrationTimeUTC</c> field. Other libraries may omit that field,
    /// so a znode also qualifies if it has an address and a port, and its parent matches its service name.
    /// </summary>
    public static InstanceDescription? TryRead(Znode znode)
    {
        ReadOnlySpan<byte> data = znode.Data.Span;
        bool isStamped = data.IndexOf("\"registrationTimeUTC\""u8) >= 0;
        if (znode.Path.IsRoot || data.TrimStart(" \t\r\n"u8) is not [(byte)'{', ..] || (!isStamped && data.IndexOf("\"address\""u8) < 0))
            return null;

        ServiceInstance instance;
        try
        {
            instance = ServiceInstanceJson.Read(znode.Data) with { Id = znode.Path.Name };
        }
        catch (JsonException)
        {
            return null;
        }

        bool isReachable = instance.Address is not null && (instance.Port ?? instance.SslPort) is not null;
        if (instance.Name.Length == 0 || !(isStamped || (isReachable && ParentMatchesName(znode.Path.Parent, instance))))
            return null;

        var since = DateTimeOffset.FromUnixTimeMilliseconds(znode.Stat.Ctime);
        return new(znode.Path, instance, znode.Stat.EphemeralOwner, since, instance.Enabled && ServiceStatus.IsUp(instance));
    }

    private static bool ParentMatchesName(ZnodePath parent, ServiceInstance instance) =>
        parent.Value.EndsWith("/" + instance.Name, StringComparison.Ordinal);

    /// <summary>
    /// Returns the name under which callers find the service: the stored name if it matches the path, and otherwise the parent's name. A
    /// name with slashes spans several path segments.
    /// </summary>
    private static string NameOf(ZnodePath parent, ServiceInstance instance) =>
        parent.IsRoot || ParentMatchesName(parent, instance) ? instance.Name : parent.Name;
}
