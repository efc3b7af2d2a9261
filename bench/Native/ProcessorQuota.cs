using System.Globalization;

namespace Coordination.Bench.Native;

/// <summary>
/// Limits one process to a share of one core, with its own cgroup. Three servers on a machine with two cores can then be measured as if
/// each had its own machine of the same size.
/// </summary>
internal sealed class ProcessorQuota : IDisposable
{
    private const string Root = "/sys/fs/cgroup";

    // The smallest quota that the kernel accepts. Small slices spread the CPU time most evenly.
    private const int QuotaMicroseconds = 1000;

    // The highest weights, so that other work on the machine cannot take the time that the quota grants.
    private const string MostWeight = "262144";
    private const string MostWeightUnified = "10000";
    private readonly string _group;

    private ProcessorQuota(string group) => _group = group;

    /// <summary>The reason why quotas cannot be set on this system, or null if they can.</summary>
    public static string? Obstacle
    {
        get
        {
            try
            {
                string group = Path.Combine(Parent, $"coordination-bench-{Environment.ProcessId}-probe");
                Directory.CreateDirectory(group);
                bool has = File.Exists(Path.Combine(group, IsUnified ? "cpu.max" : "cpu.cfs_quota_us"));
                Directory.Delete(group);
                return has ? null : "the cgroup CPU controller is not available";
            }
            catch (Exception error) when (error is IOException or UnauthorizedAccessException)
            {
                return error.Message;
            }
        }
    }

    private static bool IsUnified => File.Exists(Path.Combine(Root, "cgroup.controllers"));

    private static string Parent => IsUnified ? Root : Path.Combine(Root, "cpu");

    /// <summary>Limits all threads of a process together to a share of one core, such as 0.2.</summary>
    public static ProcessorQuota Set(int processId, double share)
    {
        string group = Path.Combine(Parent, $"coordination-bench-{Environment.ProcessId}-{processId}");
        Directory.CreateDirectory(group);
        long period = (long)(QuotaMicroseconds / share);
        if (IsUnified)
        {
            File.WriteAllText(Path.Combine(group, "cpu.weight"), MostWeightUnified);
            File.WriteAllText(Path.Combine(group, "cpu.max"), string.Create(CultureInfo.InvariantCulture, $"{QuotaMicroseconds} {period}"));
        }
        else
        {
            File.WriteAllText(Path.Combine(group, "cpu.shares"), MostWeight);
            File.WriteAllText(Path.Combine(group, "cpu.cfs_period_us"), $"{period}");
            File.WriteAllText(Path.Combine(group, "cpu.cfs_quota_us"), $"{QuotaMicroseconds}");
        }

        File.WriteAllText(Path.Combine(group, "cgroup.procs"), $"{processId}");
        return new ProcessorQuota(group);
    }

    /// <summary>Removes the limit. A process that is still running moves to the root cgroup.</summary>
    public void Dispose()
    {
        foreach (string process in File.ReadAllLines(Path.Combine(_group, "cgroup.procs")))
            File.WriteAllText(Path.Combine(Parent, "cgroup.procs"), process);
        Directory.Delete(_group);
    }
}
