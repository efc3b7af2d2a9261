namespace Coordination.OrleansSilo;

/// <summary>A grain that reports where it runs.</summary>
public interface ILocationGrain : IGrainWithIntegerKey
{
    Task<int> GetProcessIdAsync();
}

public sealed class LocationGrain : Grain, ILocationGrain
{
    public Task<int> GetProcessIdAsync() => Task.FromResult(Environment.ProcessId);
}
