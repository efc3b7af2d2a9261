using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using Microsoft.Build.Utilities;

/// <summary>
/// Copies the server's source and plants the listed defects in the copy, each behind a switch. A defect whose original text does not occur
/// exactly once is skipped and listed in the generated class Missing, which a test checks.
/// </summary>
public class PlantDefects : Task
{
    public string Defects { get; set; }

    public string Server { get; set; }

    /// <summary>The folder for the modified copy.</summary>
    public string Output { get; set; }

    /// <inheritdoc/>
    public override bool Execute()
    {
        var texts = new Dictionary<string, string>();
        foreach (string path in Directory.GetFiles(Server, "*.cs", SearchOption.AllDirectories))
        {
            string name = path.Substring(Server.Length + 1).Replace('\\', '/');
            if (!name.StartsWith("obj/") && !name.StartsWith("bin/") && name != "Program.cs")
                texts[name] = File.ReadAllText(path).Replace("\r\n", "\n");
        }

        var missing = new List<string>();
        foreach (Change change in Read())
        {
            string text;
            int at = texts.TryGetValue(change.File, out text) ? text.IndexOf(change.Old, StringComparison.Ordinal) : -1;
            if (at < 0 || text.IndexOf(change.Old, at + 1, StringComparison.Ordinal) >= 0)
                missing.Add(change.Defect + " in " + change.File);
            else
                texts[change.File] = text.Substring(0, at) + change.New + text.Substring(at + change.Old.Length);
        }

        RemoveStaleCopies(texts.Keys.Append("Missing.cs"));
        foreach (var pair in texts)
            Write(pair.Key, pair.Value);
        Write("Missing.cs", "namespace Coordination.Server;\n\ninternal static class Missing\n{\n    public static readonly string[] Defects = ["
            + (missing.Count == 0 ? "" : "\"" + string.Join("\", \"", missing) + "\"") + "];\n}\n");
        return true;
    }

    private IEnumerable<Change> Read()
    {
        string defect = "";
        string file = "";
        var old = new StringBuilder();
        var replacement = new StringBuilder();
        IEnumerable<string> lists = Directory.GetFiles(Defects).OrderBy(path => path, StringComparer.Ordinal);
        foreach (string line in lists.SelectMany(path => File.ReadLines(path).Append("")))
        {
            if (old.Length > 0 && replacement.Length > 0 && !line.StartsWith("+"))
            {
                yield return new Change { Defect = defect, File = file, Old = old.ToString(), New = replacement.ToString() };
                old.Clear();
                replacement.Clear();
            }

            if (line.StartsWith("== "))
                defect = line.Substring(3);
            else if (line.StartsWith("@ "))
                file = line.Substring(2);
            else if (line.StartsWith("-"))
                old.Append(line.Substring(1)).Append('\n');
            else if (line.StartsWith("+"))
                replacement.Append(line.Substring(1)).Append('\n');
        }
    }

    /// <summary>Deletes the copies of removed source files, which would otherwise be compiled and cause duplicate members.</summary>
    private void RemoveStaleCopies(IEnumerable<string> names)
    {
        Directory.CreateDirectory(Output);
        var current = new HashSet<string>(names.Select(name => Path.GetFullPath(Path.Combine(Output, name))));
        foreach (string path in Directory.GetFiles(Output, "*.cs", SearchOption.AllDirectories))
        {
            if (!current.Contains(Path.GetFullPath(path)))
                File.Delete(path);
        }
    }

    private void Write(string name, string text)
    {
        string path = Path.Combine(Output, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path));
        if (!File.Exists(path) || File.ReadAllText(path) != text)
            File.WriteAllText(path, text);
    }

    private class Change
    {
        public string Defect;
        public string File;
        public string Old;
        public string New;
    }
}
