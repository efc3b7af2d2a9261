using System.Diagnostics.CodeAnalysis;
using Coordination.Client;
using Coordination.Protocol;
using NSubstitute;

namespace Coordination.Integrations.Tests;

/// <summary>Lets a test write at an exact point of a read that takes several requests.</summary>
internal static class InterruptedReads
{
    /// <summary>Returns a client that forwards reads, and runs <paramref name="write"/> before the given <c>GetManyAsync</c> call.</summary>
    [SuppressMessage("Reliability", "CA2012:Use ValueTasks correctly", Justification = "The calls only configure the substitute.")]
    public static ICoordinationClient Wrap(ICoordinationClient real, int beforeRequest, Func<Task> write)
    {
        int requests = 0;
        ICoordinationClient client = Substitute.For<ICoordinationClient>();
        client.GetChildrenAsync(default).ReturnsForAnyArgs(call => real.GetChildrenAsync(call.Arg<ZnodePath>()));
        client.GetManyAsync([]).ReturnsForAnyArgs(call => GetManyAsync(call.Arg<IReadOnlyList<ZnodePath>>()));
        return client;

        async ValueTask<IReadOnlyList<Znode?>> GetManyAsync(IReadOnlyList<ZnodePath> paths)
        {
            if (Interlocked.Increment(ref requests) == beforeRequest)
                await write();
            return await real.GetManyAsync(paths);
        }
    }
}
