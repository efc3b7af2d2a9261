using System.Globalization;
using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Compatibility.Tests.MixedClients;

/// <summary>
/// Checks the shared values that the clients increment: a 32-bit count, a 64-bit counter and a number stored as text. Each final value must
/// be between the number of completed and started increments, because a killed process's last increment has an unknown outcome.
/// </summary>
internal sealed class SharedCounterChecker : IAsyncDisposable
{
    private readonly IDistributedCounter _long;
    private readonly ISharedValue<int> _count;
    private readonly ISharedValue<string> _value;

    private SharedCounterChecker(CoordinationClient client)
    {
        _long = client.CreateCounter("/crowd/long");
        _count = client.CreateSharedCount("/crowd/count");
        _value = client.CreateSharedText("/crowd/value");
    }

    /// <summary>Initializes the shared values to zero. Otherwise kazoo would create empty znodes, which Curator cannot read.</summary>
    public static async Task<SharedCounterChecker> StartAsync(CoordinationClient client)
    {
        var numbers = new SharedCounterChecker(client);
        await numbers._long.SetAsync(0);
        await numbers._count.SetAsync(0);
        await numbers._value.SetAsync("0");
        return numbers;
    }

    public async Task VerifyAsync(ExclusionChecker checker)
    {
        IsRight("long", await _long.GetAsync());
        IsRight("count", (await _count.GetAsync()).Value);
        IsRight("value", int.Parse((await _value.GetAsync()).Value, CultureInfo.InvariantCulture));

        void IsRight(string section, long number)
        {
            (int begun, int done) = checker.WorkIn(section);
            Assert.InRange(number, done, begun);
            Assert.True(done > 0);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _count.DisposeAsync();
        await _value.DisposeAsync();
    }
}
