using System.Threading.Channels;

namespace Coordination.Recipes;

/// <summary>Creates channels that only signal pending work. Repeated signals are merged into one until it is read.</summary>
internal static class SignalChannel
{
    public static Channel<bool> Create() =>
        Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
}
