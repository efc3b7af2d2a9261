using System.Diagnostics.CodeAnalysis;
using Coordination.Client;
using Coordination.Protocol;
using NSubstitute;

namespace Coordination.Integrations.Tests;

/// <summary>Wraps a client so that a test can write between the requests of a multi-request read.</summary>
internal static class InterruptedReads
{
    /// <summary>
    /// Wraps a client so that <paramref name="write"/> runs just before its Nth <c>GetManyAsync</c> call, where N is <c>beforeRequest</c>.
    /// </summary>
    public static ICoordinationClient Wrap(ICoordinationClient real, int beforeRequest, Func<Task> write)
    {
        int requests = 0;
        return Forward(real, async paths =>
        {
            if (Interlocked.Increment(ref requests) == beforeRequest)
                await write();
            return await real.GetManyAsync(paths);
        });
    }

    /// <summary>Passes the result of every <c>GetManyAsync</c> call through <paramref name="change"/>.</summary>
    public static ICoordinationClient Wrap(ICoordinationClient real, Func<IReadOnlyList<Znode?>, IReadOnlyList<Znode?>> change) =>
        Forward(real, async paths => change(await real.GetManyAsync(paths)));

    [SuppressMessage("Reliability", "CA2012:Use ValueTasks correctly", Justification = "The calls only configure the substitute.")]
    private static ICoordinationClient Forward(
        ICoordinationClient real, Func<IReadOnlyList<ZnodePath>, ValueTask<IReadOnlyList<Znode?>>> getMany)
    {
        ICoordinationClient client = Substitute.For<ICoordinationClient>();
        client.GetChildrenAsync(default).ReturnsForAnyArgs(call => real.GetChildrenAsync(call.Arg<ZnodePath>()));
        client.GetManyAsync([]).ReturnsForAnyArgs(call => getMany(call.Arg<IReadOnlyList<ZnodePath>>()));
        return client;
    }
}
