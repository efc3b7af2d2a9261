using Orleans.Placement;

namespace Coordination.OrleansSilo;

public interface ILocationGrain : IGrainWithIntegerKey
{
    Task<int> GetProcessIdAsync();
}

/// <summary>Random placement puts grains on every silo, whatever its load.</summary>
[RandomPlacement]
public sealed class LocationGrain : Grain, ILocationGrain
{
    public Task<int> GetProcessIdAsync() => Task.FromResult(Environment.ProcessId);
}
