using Coordination.Testing;
using NSubstitute;

namespace Coordination.Recipes.Tests;

public sealed class FallbackDurabilityTests
{
    /// <summary>Linux's <c>O_DSYNC</c>, which <c>O_SYNC</c> includes.</summary>
    private const int SynchronousWrites = 0x1000;

    [Fact]
    public void The_fallback_file_is_written_through_to_the_disk()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The test reads the flags of an open file from /proc.");
        using TempDirectory directory = new();
        string name = $"{Guid.NewGuid():N}.json";
        int flags = 0;
        var keys = Substitute.For<IReadOnlyDictionary<string, string?>>();
        keys.Count.Returns(1);
        keys.GetEnumerator().Returns(_ => EnumerateWhileOpen());

        Assert.True(new FallbackFile(directory.Combine(name), new()).Write(keys));

        Assert.Equal(SynchronousWrites, flags & SynchronousWrites);

        IEnumerator<KeyValuePair<string, string?>> EnumerateWhileOpen()
        {
            flags = FlagsOf(name);
            yield return new("Vat", "19");
        }
    }

    private static int FlagsOf(string name)
    {
        string descriptor = Directory.EnumerateFileSystemEntries("/proc/self/fd")
            .First(link => new FileInfo(link).LinkTarget?.Contains(name, StringComparison.Ordinal) == true);
        string flags = File.ReadLines($"/proc/self/fdinfo/{Path.GetFileName(descriptor)}")
            .First(static line => line.StartsWith("flags:", StringComparison.Ordinal));
        return Convert.ToInt32(flags.Split('\t')[1], 8);
    }
}
