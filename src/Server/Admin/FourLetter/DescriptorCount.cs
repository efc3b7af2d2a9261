using System.Globalization;
using System.IO.Enumeration;

namespace Coordination.Server.Admin;

/// <summary>Counts the process's file descriptors. Both methods return -1 if the system does not report them.</summary>
internal static class DescriptorCount
{
    private const string LimitName = "Max open files";

    /// <summary>Counts the open descriptors without allocating a string for each, because there can be tens of thousands.</summary>
    public static long Open() => Read(static () => new FileSystemEnumerable<bool>(
        "/proc/self/fd", static (ref FileSystemEntry _) => true, new EnumerationOptions { AttributesToSkip = FileAttributes.None }).LongCount());

    public static long Max() => Read(static () =>
    {
        string? line = File.ReadLines("/proc/self/limits").FirstOrDefault(static text => text.StartsWith(LimitName, StringComparison.Ordinal));
        string? soft = line?[LimitName.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries).FirstOrDefault();
        return long.TryParse(soft, NumberStyles.None, CultureInfo.InvariantCulture, out long value) ? value : -1;
    });

    private static long Read(Func<long> read)
    {
        try
        {
            return OperatingSystem.IsLinux() ? read() : -1;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Either /proc is not mounted, or no descriptor is left to read it with.
            return -1;
        }
    }
}
