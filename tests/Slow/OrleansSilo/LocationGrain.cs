using Orleans.Placement;

namespace Coordination.OrleansSilo;

public interface ILocationGrain : IGrainWithIntegerKey
{
    Task<int> GetProcessIdAsync();
}

/// <summary>Uses random placement, so that every silo gets grains regardless of its load.</summary>
[RandomPlacement]
public sealed class LocationGrain : Grain, ILocationGrain
{
    public Task<int> GetProcessIdAsync() => Task.FromResult(Environment.ProcessId);
}
