// Variables that the examples on any page can use. Further using directives come from the first example in docs/recipes.md.
global using static Common;
global using System.Text.Json.Serialization;
global using System.Text.Json.Serialization.Metadata;
global using Coordination.Protocol;
global using Coordination.Server;

static class Common
{
    public static WebApplicationBuilder builder => null!;
    public static WebApplication app => null!;
    public static IServiceCollection services => null!;
    public static ILogger logger => null!;
    public static CancellationToken ct => default;
    public static CancellationToken cancellationToken => default;
    public static CancellationToken stoppingToken => default;
    public static ICoordinationClient client => null!;
    public static IDistributedLockHandle handle => null!;
    public static IDistributedLockProvider locks => null!;
    public static IElectionProvider elections => null!;
    public static IBarrierProvider barriers => null!;
    public static IGroupProvider groups => null!;
    public static IQueueProvider queues => null!;
    public static IJobLeaseProvider jobs => null!;
    public static ISharedValueProvider values => null!;
}
