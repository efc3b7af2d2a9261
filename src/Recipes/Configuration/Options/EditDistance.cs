namespace Coordination.Recipes;

internal static class EditDistance
{
    /// <summary>Returns the edit distance, counting insertions, deletions, substitutions and swaps of adjacent characters.</summary>
    public static int Between(string from, string to)
    {
        int[][] edits = [.. Enumerable.Range(0, from.Length + 1).Select(i => Enumerable.Range(i, to.Length + 1).ToArray())];
        for (int i = 1; i <= from.Length; i++)
        {
            for (int j = 1; j <= to.Length; j++)
            {
                edits[i][j] = Math.Min(Math.Min(edits[i - 1][j], edits[i][j - 1]) + 1, edits[i - 1][j - 1] + (from[i - 1] == to[j - 1] ? 0 : 1));
                if (i > 1 && j > 1 && from[i - 1] == to[j - 2] && from[i - 2] == to[j - 1])
                    edits[i][j] = Math.Min(edits[i][j], edits[i - 2][j - 2] + 1);
            }
        }

        return edits[from.Length][to.Length];
    }
}
