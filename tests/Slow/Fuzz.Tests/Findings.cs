namespace Coordination.Fuzz.Tests;

/// <summary>Saves fuzzer inputs that violated a rule to files.</summary>
internal static class Findings
{
    private static readonly string Folder = Path.Combine(AppContext.BaseDirectory, "TestResults", "fuzz");

    public static string Save(string name, byte[] bytes)
    {
        Directory.CreateDirectory(Folder);
        string file = Path.Combine(Folder, name + ".bin");
        File.WriteAllBytes(file, bytes);
        return file;
    }

    public static string Save(string name, IEnumerable<string> lines)
    {
        Directory.CreateDirectory(Folder);
        string file = Path.Combine(Folder, name + ".txt");
        File.WriteAllLines(file, lines);
        return file;
    }
}
