using System.Text.RegularExpressions;

namespace Coordination.Architecture.Tests;

/// <summary>Applies the patches of tests/Slow/Planted.Tests to the server's text, without compiling the result.</summary>
public sealed partial class PlantedDefectTests
{
    [GeneratedRegex(@"^@ (?<file>.*)|^(-(?<old>.*\n))+(\+(?<new>.*\n))+", RegexOptions.Multiline | RegexOptions.ExplicitCapture, 10_000)]
    private static partial Regex FileOrPatch { get; }

    [Fact]
    public void The_text_of_every_planted_defect_occurs_once_in_the_server_source()
    {
        IEnumerable<string> lists = Repository.Files("*.txt", "tests/Slow/Planted.Tests/Defects").Order(StringComparer.Ordinal);
        Dictionary<string, string> patched = new(StringComparer.Ordinal);
        string file = "";
        foreach (Match match in FileOrPatch.Matches(string.Join('\n', lists.Select(Read)) + '\n'))
        {
            if (match.Groups["file"].Success)
            {
                file = $"src/Server/{match.Groups["file"].Value}";
                continue;
            }

            string text = patched.GetValueOrDefault(file) ?? Read(file);
            string old = string.Concat(match.Groups["old"].Captures);
            Assert.True(text.AsSpan().Count(old) == 1, $"A planted defect needs this text exactly once in {file}:\n{old}");
            patched[file] = text.Replace(old, string.Concat(match.Groups["new"].Captures), StringComparison.Ordinal);
        }

        Assert.NotEmpty(patched);
    }

    private static string Read(string file) => Repository.Text(file).ReplaceLineEndings("\n");
}
