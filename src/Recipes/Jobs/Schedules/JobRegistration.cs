namespace Coordination.Recipes;

/// <summary>A job as this instance has configured it.</summary>
/// <param name="Name">The name of the job's options.</param>
/// <param name="ClientKey">The service key of the job's client.</param>
internal sealed record JobRegistration(string Name, object? ClientKey, JobSchedule Schedule, ScheduledJobOptions Options);
